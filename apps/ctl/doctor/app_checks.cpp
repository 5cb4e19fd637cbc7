// What nodes report about their apps of durable actors: one finding per app and fault.
#include <algorithm>
#include <map>

#include "apps/ctl/doctor/cluster_picture.hpp"

namespace troupe::apps::doctor {
namespace {

/// The driver handles messages and timers within milliseconds.
constexpr std::uint64_t work_late_ms_max = 60'000;
/// An effect that is older has been retried with the longest pause.
constexpr std::uint64_t effect_age_ms_max = 1'800'000;
/// Above the difference that cluster time tolerates between two clocks.
constexpr std::uint64_t time_ahead_ms_max = 10'000;
/// A shorter pause by a shard is ordinary flow control.
constexpr std::uint64_t pause_ms_max = 60'000;
/// A gap cannot be repaired, so it is reported for a limited time.
constexpr std::uint64_t gap_age_ms_max = 86'400'000;

struct app_fault {
  std::string topic;
  std::string fault;
  std::string remedy;
  std::string detail{};  ///< may differ between nodes; the first is shown
};

/// By how much the time `later` exceeds the time `earlier`; 0 if either is unknown.
std::uint64_t ms_between(const nlohmann::json& app, const char* earlier, const char* later) {
  const auto from = app.value(earlier, nlohmann::json());
  const auto to = app.value(later, nlohmann::json());
  if (!from.is_number() || !to.is_number() || to < from) return 0;
  return to.get<std::uint64_t>() - from.get<std::uint64_t>();
}

std::string seconds_text(std::uint64_t ms) {
  return std::to_string(ms / 1'000) + " s";
}

void check_app_queues(const nlohmann::json& app, const std::string& name,
                      std::vector<app_fault>& out) {
  const char* slow =
      "look for slow handlers, or actors that message each other without end, in "
      "the metric troupe_app_handler_runs_total";
  if (const auto ms = ms_between(app, "oldest_message_ms", "cluster_time_ms");
      ms > work_late_ms_max) {
    out.push_back({"queue", "messages are late", slow, "the oldest by " + seconds_text(ms)});
  }
  if (const auto ms = ms_between(app, "next_tick_ms", "cluster_time_ms"); ms > work_late_ms_max) {
    out.push_back({"queue", "timers are late", slow, "the oldest by " + seconds_text(ms)});
  }
  if (const auto ms = ms_between(app, "oldest_effect_ms", "cluster_time_ms");
      ms > effect_age_ms_max) {
    out.push_back({"queue", "effects do not succeed",
                   "the leader's log has their errors; list them: troupectl app effects " + name,
                   "the oldest has waited for " + seconds_text(ms)});
  }
}

void check_channels(const nlohmann::json& app, std::vector<app_fault>& out) {
  const auto now = app.value("cluster_time_ms", nlohmann::json());
  if (!now.is_number() || !app.contains("shards")) return;
  const auto age_of = [now_ms = now.get<std::uint64_t>()](const nlohmann::json& time) {
    return time.is_number() ? now_ms - std::min(now_ms, time.get<std::uint64_t>()) : 0;
  };
  std::vector<std::string> late;
  std::vector<std::string> gaps;
  for (const auto& shard : app.at("shards")) {
    const auto field = [&shard](const char* name) { return shard.value(name, nlohmann::json()); };
    const auto group = shard.at("group").get<std::string>();
    if (age_of(field("oldest_outgoing_ms")) > work_late_ms_max) late.push_back(group);
    if (field("channel_gaps") > 0 && age_of(field("last_gap_ms")) < gap_age_ms_max) {
      gaps.push_back(group + " from shard " + field("last_gap_from").dump());
    }
  }
  if (!late.empty() && app.at("stopped") != true) {
    out.push_back({"queue", "messages to other shards are late",
                   "check that every shard has a leader: troupectl placement show",
                   "from " + first_few(late)});
  }
  if (!gaps.empty()) {
    out.push_back({"channel gap", "messages between shards were lost or repeated in a rollback",
                   "check the data of those shards' actors; this is reported for 24 hours",
                   "to " + first_few(gaps)});
  }
}

void check_pauses(const nlohmann::json& app, const std::string& name, std::vector<app_fault>& out) {
  const auto paused = app.value("paused", nlohmann::json::object());
  for (auto at = paused.begin(); at != paused.end(); ++at) {
    auto pause = at.value();
    pause["now_ms"] = app.value("cluster_time_ms", nlohmann::json());
    const auto ms = ms_between(pause, "since_ms", "now_ms");
    const bool is_by_operator = at.key() == "operator";
    if (pause.at("count") == 0 || (!is_by_operator && ms <= pause_ms_max)) continue;
    auto detail = pause.at("count").dump() + " in all; ";
    if (pause.contains("actor")) {
      const auto& actor = pause.at("actor");
      detail += actor.value("type", "") + '/' + actor.value("key", "") + ' ';
    }
    detail += "for " + seconds_text(ms);
    auto remedy = "list them: troupectl app paused " + name;
    if (is_by_operator) {
      remedy += "; then: troupectl actor resume " + name + " TYPE KEY";
      out.push_back({"paused", "an operator has paused actors", remedy, detail});
      continue;
    }
    remedy += "; deploy a fix and run troupectl app resume " + name;
    remedy += ", or discard the work: troupectl actor purge|delete " + name + " TYPE KEY";
    out.push_back({"paused",
                   at.key() == "own_sends"
                       ? "actors are paused because too many of their sends wait"
                       : "actors are paused because their shard is full",
                   remedy, detail});
  }
}

void check_effects(const nlohmann::json& app, const std::string& name,
                   std::vector<app_fault>& out) {
  for (const auto& overdue : app.value("overdue_effects", nlohmann::json::array())) {
    const auto node = "node " + overdue.at("node").dump();
    out.push_back({"effect", "attempts of " + overdue.value("name", "") + " are overdue on " + node,
                   "check the service that it calls, and make the handler return by its deadline; "
                   "a restart of " +
                       node + " ends them",
                   overdue.at("count").dump() + " in all; the oldest has run for " +
                       seconds_text(overdue.at("longest_ms").get<std::uint64_t>())});
  }
  if (app.value("undeclared_results", nlohmann::json(0)) != 0) {
    out.push_back({"schema", "results of effects wait for the active version's schema",
                   "finish the upgrade on every node, or run troupectl group unpin " + name,
                   app.at("undeclared_results").dump()});
  }
}

std::vector<app_fault> faults_of_app(const nlohmann::json& app) {
  const auto name = app.at("name").get<std::string>();
  std::vector<app_fault> out;
  if (app.at("dead_letters") != 0) {
    out.push_back({"dead letters", "it has dead letters",
                   "troupectl app dead-letters " + name + "; then retry or drop them",
                   app.at("dead_letters").dump()});
    // This count never falls, so it is a fault only until the remaining letters are resolved.
    if (app.value("dead_letters_dropped", nlohmann::json(0)) != 0) {
      out.push_back({"dead letters", "dead letters were lost for lack of space",
                     "fix their cause, then make room: troupectl app retry|drop " + name + " --all",
                     app.at("dead_letters_dropped").dump() + " since the app was created"});
    }
  }
  check_pauses(app, name, out);
  check_effects(app, name, out);
  check_channels(app, out);
  if (app.value("clocks", "") == "disagreeing") {
    out.push_back({"clock", "the two known clocks of its voters differ by over 2 s",
                   "start any node that is down, and on each machine: timedatectl set-ntp true"});
  }
  if (app.value("restore_unfinished", false)) {
    out.push_back({"app", "its restore is unfinished, so it rejects all calls",
                   "wait for the restore. If its node is lost, run troupectl rescue if a group has "
                   "no leader, and then: troupectl restore --replace FILE"});
  } else if (app.at("stopped") == true) {
    out.push_back(
        {"app", "it was restored and is stopped",
         "if this cluster should run its timers and effects: troupectl app start " + name});
  } else if (app.value("schema_conflict", false)) {
    out.push_back(
        {"schema", app.at("problem").get<std::string>(), "restart there with a corrected program"});
  } else if (!app.at("problem").is_null()) {
    out.push_back({"app", app.at("problem").get<std::string>(),
                   "if this persists, read the log: journalctl -u troupe"});
  } else if (const auto ms = ms_between(app, "cluster_time_ms", "time_ms");
             ms > time_ahead_ms_max) {
    out.push_back({"clock", "its time stands still, because it is ahead of cluster time",
                   "once the clocks are correct: troupectl app reset-time " + name,
                   "by " + seconds_text(ms)});
  } else {
    check_app_queues(app, name, out);
  }
  return out;
}

}  // namespace

void check_apps(const cluster_picture& cluster, findings& out) {
  std::map<std::pair<std::string, std::string>, std::pair<app_fault, node_set>> merged;
  for (const auto* node : cluster.nodes()) {
    for (const auto& app : node->apps) {
      const auto name = app.at("name").get<std::string>();
      // A replica with a problem is behind, and check_processors() explains why.
      const auto* replica = replica_of(*node, name);
      if (replica != nullptr && !problems_of(*replica).empty()) continue;
      for (const auto& found : faults_of_app(app)) {
        const auto at = merged.try_emplace({name, found.fault}, found, node_set{}).first;
        at->second.second.insert(node->id);
      }
    }
  }
  for (const auto& [key, shared] : merged) {
    const auto& [found, nodes] = shared;
    auto fault = "app " + key.first + " on " + node_names(nodes) + ": " + found.fault;
    if (!found.detail.empty()) fault += " (" + found.detail + ")";
    out.push_back({found.topic, fault, found.remedy});
  }
}

}  // namespace troupe::apps::doctor
