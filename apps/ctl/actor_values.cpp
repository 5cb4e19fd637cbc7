#include "apps/ctl/actor_values.hpp"

#include <algorithm>
#include <ctime>
#include <iostream>
#include <thread>

#include "apps/ctl/outage.hpp"
#include "codec/bounded_json.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {

raft::expected<nlohmann::json, failure> send_for_values(session& s, const http_request& request) {
  // 32 stored levels, as many again for defaults, and the response around them.
  constexpr int depth_max = 72;
  const auto answer = s.client.send(request);
  if (!answer) return raft::unexpected<failure>(answer.error());
  auto body = read_json<nlohmann::json, depth_max>(answer->body).value;
  if (!body.is_discarded()) return body;
  return raft::unexpected<failure>(
      {exit_refused, "the response to " + request.target + " is not JSON; is this a Troupe node?"});
}

outcome follow_events(session& s, const std::string& target, std::string cursor,
                      std::uint64_t limit, const std::function<void(const nlohmann::json&)>& each) {
  // The client gives each endpoint an equal share of its timeout. A poll waits for half of that.
  const auto share_ms = s.client.timeout().count() / std::ssize(s.client.endpoints());
  const auto wait_ms = std::clamp<std::int64_t>(share_ms / 2, 1, 30'000);
  constexpr std::chrono::milliseconds retry_pause{250};
  outage nodes_down;
  bool has_started = false;
  for (auto left = limit; left > 0 && std::cout.good();) {
    auto next = target + "wait_ms=" + std::to_string(wait_ms) +
                "&limit=" + std::to_string(std::min<std::uint64_t>(left, 1'000));
    if (!cursor.empty()) next += "&cursor=" + http::percent_encode(cursor);
    const auto page = send_for_values(s, {"GET", next, {}, {}, true});
    if (!page) {
      // Before the first response, "now" has no cursor yet, and waiting would skip events.
      if (!has_started || !nodes_down.should_retry(page.error())) {
        return raft::unexpected<failure>(page.error());
      }
      std::this_thread::sleep_for(retry_pause);
      continue;
    }
    has_started = true;
    nodes_down.end();
    for (const auto& event : page->at("events")) {
      each(event);
      --left;
    }
    std::cout.flush();
    cursor = page->at("cursor").get<std::string>();
  }
  return {};
}

std::string actor_cell(const nlohmann::json& address) {
  return address.is_null() ? "-" : cell(address.at("type")) + '/' + cell(address.at("key"));
}

std::string utc_cell(const nlohmann::json& time_ms) {
  const auto seconds = static_cast<std::time_t>(time_ms.get<std::uint64_t>() / 1'000);
  std::tm parts{};
  gmtime_r(&seconds, &parts);
  std::string text(32, '\0');
  text.resize(std::strftime(text.data(), text.size(), "%Y-%m-%dT%H:%M:%SZ", &parts));
  return text;
}

}  // namespace troupe::apps
