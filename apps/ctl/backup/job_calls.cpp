#include "apps/ctl/backup/job_calls.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "codec/bounded_json.hpp"
#include "codec/group_name.hpp"

namespace troupe::apps {
namespace {

constexpr std::string_view missing_route_code = "missing_route";

std::vector<raft::node_id> node_ids_in(const nlohmann::json& numbers) {
  std::vector<raft::node_id> ids;
  for (const std::uint64_t number : numbers) ids.emplace_back(number);
  return ids;
}

std::optional<rescue_view> member_view_in(const nlohmann::json& shown) {
  if (!shown.contains("quorum") || shown.at("quorum") == "outside") return std::nullopt;
  const auto& quorum = shown.at("quorum");
  const auto without = quorum == "fading" ? quorum_state::fading : quorum_state::lost;
  return rescue_view{raft::node_id{shown.at("node").get<std::uint64_t>()},
                     quorum == "present" ? quorum_state::present : without,
                     raft::log_index{shown.at("last_index").get<std::uint64_t>()},
                     raft::term{shown.at("last_term").get<std::uint64_t>()},
                     node_ids_in(shown.at("reached")),
                     node_ids_in(shown.at("lost")),
                     {},
                     shown.value("copy", false)};
}

job_node examine_directory(const session& s, const std::string& endpoint) {
  const http_request request{
      "GET", group_target(std::string(codec::directory_group_name)) + "/rescue", {}, {}};
  const auto answer = s.client.ask(endpoint, request);
  if (!answer) return {endpoint};
  if (answer->status == 200) {
    return {endpoint, member_view_in(read_json<nlohmann::json>(answer->body).value)};
  }
  auto why = failure_of(request, *answer);
  // The first is a proxy's page for a node that is down.
  if ((why.code.empty() && answer->status >= 500) || answer->status == 404) return {endpoint};
  why.message = endpoint + ": " + why.message;
  return {endpoint, std::nullopt, std::move(why)};
}

failure job_rejection(const std::string& endpoint, const http_request& request,
                      const http_answer& answer) {
  auto why = failure_of(request, answer);
  if (why.code != "not_found" && why.code != "method_not_allowed") return why;
  return {exit_refused,
          endpoint +
              " runs an older release, which cannot do this for this troupectl. Add an upgraded "
              "node to --endpoints, or use the troupectl of that release until there is one",
          false, std::string(missing_route_code)};
}

}  // namespace

std::vector<job_node> nodes_by_directory(const session& s) {
  std::vector<job_node> all;
  for (const auto& endpoint : s.client.endpoints()) all.push_back(examine_directory(s, endpoint));
  // Among those with a majority the order stays, so that an operator can choose the node.
  std::ranges::stable_sort(all, std::greater{}, [](const job_node& node) {
    const auto log = node.directory && !node.reaches_majority() ? *node.directory : rescue_view{};
    return std::tuple(node.reaches_majority(), node.directory.has_value(), log.last_term,
                      log.last_index);
  });
  return all;
}

raft::expected<std::string, failure> call_job(const session& s, const std::string& endpoint,
                                              http_request request, const message_taker& take) {
  std::optional<outcome> result;
  const auto visit = [&](groups::job_message kind, std::string_view body) {
    if (kind == groups::job_message::waiting) return true;
    constexpr unsigned conflict = 409;  // the body says whether it is retriable
    auto taken = kind == groups::job_message::failure
                     ? raft::unexpected(failure_of(request, {conflict, std::string(body), {}}))
                     : take(kind, body);
    if (!taken || kind == groups::job_message::end) result = std::move(taken);
    return !result;
  };
  groups::job_stream_reader reader;
  if (take) {
    request.headers.emplace_back("Content-Type", "application/json");
    request.on_body = [&](std::string_view bytes) { return reader.feed(bytes, visit); };
  }
  // A node at work sends a message twice a second, and a plan may wait a second for the directory.
  const auto answer = s.client.ask(endpoint, request, s.client.timeout() + std::chrono::seconds{2});
  if (result && *result) return std::string();
  if (result) return raft::unexpected(result->error());
  if (!answer) return raft::unexpected(answer.error());
  if (answer->status != 200) return raft::unexpected(job_rejection(endpoint, request, *answer));
  if (!take) return answer->body;
  return raft::unexpected<failure>({exit_outcome_unknown, endpoint + ": the response ends early"});
}

bool is_missing_route(const failure& why) {
  return why.code == missing_route_code;
}

failure more_telling(failure earlier, failure later) {
  // What a node says tells more than that another is down.
  const auto rank = [](const failure& why) {
    return std::tuple(!why.message.empty(), !why.code.empty(), !is_missing_route(why),
                      why.exit_code != exit_unreachable);
  };
  return rank(earlier) > rank(later) ? std::move(earlier) : std::move(later);
}

}  // namespace troupe::apps
