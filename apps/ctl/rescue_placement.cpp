#include "apps/ctl/rescue_placement.hpp"

#include <iostream>
#include <thread>

#include "apps/ctl/backup_report.hpp"
#include "codec/bounded_json.hpp"

namespace troupe::apps {
namespace {

using nodes_by_group = std::map<std::string, node_numbers>;

placement_remains remains_in(const nlohmann::json& survey, const placement_choices& chosen) {
  placement_remains remains{true, survey.at("reached").get<node_numbers>(),
                            survey.at("given_up").get<node_numbers>(),
                            survey.at("groups").get<nodes_by_group>()};
  remains.is_paused = survey.at("placement") == "paused";
  for (const auto& [name, nodes] : survey.at("unknown").get<nodes_by_group>()) {
    (chosen.adopts ? remains.adopted : remains.unknown).push_back(name);
    if (chosen.adopts) remains.groups.emplace(name, nodes);
  }
  for (const auto& [name, nodes] : survey.at("without_survivors").get<nodes_by_group>()) {
    (chosen.recreates ? remains.recreated : remains.abandoned).push_back(name);
    for (const auto node : nodes) {
      if (chosen.recreates && !remains.reached.contains(node)) remains.lost.insert(node);
    }
  }
  return remains;
}

raft::expected<nlohmann::json, failure> send_rescue_step(session& s, const std::string& step,
                                                         const nlohmann::json& body) {
  return send_for_json(
      s, {"POST", "/admin/v1/rescue/" + step, body.dump(), {{"Content-Type", "application/json"}}});
}

}  // namespace

std::string nodes_text(const node_numbers& nodes) {
  std::string text;
  for (const auto node : nodes) text += (text.empty() ? "" : ", ") + std::to_string(node);
  return text;
}

raft::expected<placement_remains, failure> ask_for_remains(
    const session& s, const std::vector<std::string>& endpoints, const placement_choices& chosen) {
  const http_request request{"GET", "/admin/v1/rescue", {}, {}};
  for (const auto& endpoint : endpoints) {
    const auto answer = s.client.ask(endpoint, request);
    if (!answer) return raft::unexpected(answer.error());
    if (answer->status == 404) continue;  // an earlier release
    if (answer->status != 200) return raft::unexpected(failure_of(request, *answer));
    const auto survey = read_json<nlohmann::json>(answer->body).value;
    if (survey.at("placement") != "disabled") return remains_in(survey, chosen);
  }
  if (!chosen.adopts && !chosen.recreates) return placement_remains{};
  return raft::unexpected<failure>(
      {exit_refused, "--adopt and --recreate-empty apply only when placement is enabled"});
}

void warn_of_remains(const placement_remains& remains) {
  const auto print = [](const char* what, const std::vector<std::string>& groups) {
    if (!groups.empty()) std::cerr << what << ": " << names_text(groups) << ".\n";
  };
  print("These groups will be added to the directory", remains.adopted);
  print("The directory does not know these groups; they are kept, and --adopt adds them",
        remains.unknown);
  print("These shards will be replaced with empty ones, and ALL THEIR DATA IS LOST",
        remains.recreated);
  print("These shards have no survivor, and stay unavailable", remains.abandoned);
}

outcome without_survivors(const placement_remains& remains) {
  return raft::unexpected<failure>(
      {exit_refused, "every group has a quorum except " + names_text(remains.abandoned) +
                         ". Start one of their nodes, or repeat the command with --recreate-empty "
                         "and then restore the app from a backup"});
}

outcome pause_for_rescue(session& s, const node_numbers& lost) {
  const auto done = send_rescue_step(s, "pause", {{"lost", lost}});
  return done ? outcome() : raft::unexpected(done.error());
}

outcome reset_after_rescue(session& s, const placement_remains& remains, const node_numbers& lost) {
  const nlohmann::json body{
      {"lost", lost}, {"adopt", remains.adopted}, {"recreate", remains.recreated}};
  if (const auto done = send_rescue_step(s, "reset", body); !done) {
    return raft::unexpected(done.error());
  }
  // Each group must first report that it runs without them.
  const auto end = cluster_client::clock::now() + s.client.timeout();
  for (;;) {
    const auto removal = send_rescue_step(s, "remove", body);
    if (!removal) return raft::unexpected(removal.error());
    const auto in_use = removal->at("in_use").get<node_numbers>();
    if (in_use.empty() || !remains.abandoned.empty()) return {};
    if (cluster_client::clock::now() > end) {
      return raft::unexpected<failure>({exit_unreachable, "some groups still count on the nodes " +
                                                              nodes_text(in_use) +
                                                              "; see troupectl placement show"});
    }
    std::this_thread::sleep_for(std::chrono::milliseconds{200});
  }
}

}  // namespace troupe::apps
