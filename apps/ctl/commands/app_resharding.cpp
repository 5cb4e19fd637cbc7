// troupectl app reshard: begins a change of an app's shard count, and watches it. The nodes carry
// it out, so this command may end at any time.
#include <algorithm>
#include <bit>
#include <iostream>
#include <thread>

#include "apps/ctl/backup_report.hpp"
#include "apps/ctl/commands.hpp"
#include "apps/ctl/outage.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

struct resharding_arguments {
  std::string app;
  std::uint32_t count = 0;
  bool is_dry_run = false;
  bool cancels = false;

  [[nodiscard]] http_request request(const char* method, const std::string& query = {}) const {
    return {method, "/admin/v1/apps/" + http::percent_encode(app) + "/resharding" + query, {}, {}};
  }
};

/// Empty if nothing is in progress.
std::string resharding_activity(const nlohmann::json& now) {
  if (now.at("state") == "starting") return "starting the new shards";
  if (now.at("state") == "cancelling") return "cancelled; resuming the old shards";
  if (now.at("state") != "building") return {};
  std::vector<std::string> nodes;
  for (const auto& one : now.at("awaited")) {
    const auto& bytes = one.at("read_bytes");
    nodes.push_back("node " + cell(one.at("node")) +
                    (bytes.is_null() ? " does not respond"
                                     : " has read " + bytes_text(bytes.get<std::uint64_t>())));
  }
  return "building the new shards: " + names_text(nodes);
}

/// Returns the final state, and shows the others on stderr.
raft::expected<nlohmann::json, failure> await_resharding(session& s,
                                                         const resharding_arguments& given) {
  constexpr std::chrono::milliseconds interval_max{2'000};
  outage waiting;
  std::string shown;
  for (std::chrono::milliseconds interval{100};;
       interval = std::min(interval * 5 / 4, interval_max)) {
    auto now = send_for_json(s, given.request("GET"));
    if (now) {
      waiting.end();
      const auto activity = resharding_activity(*now);
      if (activity.empty()) return now;
      if (std::exchange(shown, activity) != activity) std::cerr << printable(activity) << '\n';
    } else if (!waiting.should_retry(now.error())) {
      return now;
    }
    std::this_thread::sleep_for(interval);
  }
}

outcome report_resharding(session& s, const resharding_arguments& given) {
  const auto last = await_resharding(s, given);
  if (!last) return raft::unexpected(last.error());
  const auto count = cell(last->at("shards")) + (last->at("shards") == 1 ? " shard" : " shards");
  if (given.cancels || last->at("shards") == given.count) {
    return report(s, *last, "app " + given.app + " has " + count);
  }
  return raft::unexpected(failure{
      exit_refused, "app " + given.app + " keeps its " + count + ": " + cell(last->at("message"))});
}

outcome reshard_app(session& s, const resharding_arguments& given) {
  const auto now = send_for_json(s, given.request(given.cancels ? "DELETE" : "GET"));
  if (!now) return raft::unexpected(now.error());
  // A repeated command watches what the first one has begun.
  const auto& goal = now->at(now->at("state") == "building" ? "new_shards" : "shards");
  if (given.cancels || (goal == given.count && !given.is_dry_run)) {
    return report_resharding(s, given);
  }

  const auto query =
      "?shards=" + std::to_string(given.count) + (given.is_dry_run ? "&dry_run=true" : "");
  const auto plan = send_for_json(s, given.request("POST", query));
  if (!plan) return raft::unexpected(plan.error());
  const auto number = [&](const char* name) { return plan->at(name).get<std::uint64_t>(); };
  const auto estimate = "app " + given.app + " has " + bytes_text(number("data_bytes")) +
                        "; a node needs up to " + bytes_text(number("disk_bytes")) +
                        " more, and the app pauses for about " +
                        std::to_string(number("pause_ms") / 1000) + " s";
  if (given.is_dry_run) return report(s, *plan, estimate);
  std::cerr << printable(estimate) << '\n';
  return report_resharding(s, given);
}

}  // namespace

void add_app_resharding(CLI::App& parent, command& selected) {
  const auto [reshard, given] =
      add_command(parent, "reshard", "change an app's shard count", selected, reshard_app);
  reshard->add_option("app", given->app, "name of the app")->required();
  auto* const count = reshard->add_option("count", given->count, "a power of two up to 256");
  auto* const dry_run = reshard->add_flag("--dry-run", given->is_dry_run,
                                          "only check the space and estimate the pause");
  reshard->add_flag("--cancel", given->cancels, "keep the old count, unless it is too late")
      ->excludes(count)
      ->excludes(dry_run);
  reshard->parse_complete_callback([wanted = given] {
    if (wanted->cancels || (std::has_single_bit(wanted->count) && wanted->count <= 256)) return;
    throw CLI::ValidationError("count", "must be a power of two from 1 to 256");
  });
  reshard->footer(
      "The app pauses meanwhile. The nodes continue if this command is interrupted;\n"
      "repeat it to watch them again. The new shards start on the nodes of the old\n"
      "ones. The estimate assumes 50 MB and 200,000 actors per second.");
}

}  // namespace troupe::apps
