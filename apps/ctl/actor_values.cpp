#include "apps/ctl/actor_values.hpp"

#include <ctime>

#include "codec/bounded_json.hpp"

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
