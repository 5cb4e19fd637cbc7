// What nodes report about their apps of durable actors: one finding per app and fault.
#include <algorithm>
#include <functional>
#include <map>
#include <set>

#include "cluster/health/checks.hpp"
#include "codec/status_texts.hpp"

namespace troupe::health {
namespace {

/// The driver handles messages and timers within milliseconds.
constexpr std::uint64_t work_late_ms_max = 60'000;
/// An effect that is older has been retried with the longest pause.
constexpr std::uint64_t effect_age_ms_max = 1'800'000;
/// An occasional retry is normal.
constexpr std::uint64_t effect_attempts_max = 3;
/// So is a short outage of the service that a workflow's step calls.
constexpr std::uint64_t step_retried_ms_max = 20'000;
/// Above the difference that cluster time tolerates between two clocks.
constexpr std::uint64_t time_ahead_ms_max = 10'000;
/// A shorter pause by a shard is ordinary flow control.
constexpr std::uint64_t pause_ms_max = 60'000;
/// After a change of leader or version, a running worker has reached the shard by then.
constexpr std::uint64_t unserved_ms_max = 10'000;

/// By how much `later_ms` exceeds `earlier_ms`; 0 if either is unknown.
std::uint64_t ms_between(std::uint64_t earlier_ms, std::uint64_t later_ms) {
  return earlier_ms == 0 || later_ms < earlier_ms ? 0 : later_ms - earlier_ms;
}

std::string seconds_text(std::uint64_t ms) {
  return std::to_string(ms / 1'000) + " s";
}

/// The arguments of `troupectl NOUN VERB` for an actor that is given as TYPE/KEY.
std::vector<std::string> actor_command(const char* verb, const std::string& app,
                                       const std::string& actor, const char* noun = "actor") {
  const auto slash = actor.find('/');
  const auto key = actor.substr(slash + 1);
  if (key.starts_with('-')) return {noun, verb, "--", app, actor.substr(0, slash), key};
  return {noun, verb, app, actor.substr(0, slash), key};
}

/// A report may leave the actor out, and no command line can hold a NUL.
bool can_be_named(const std::string& actor) {
  return actor.find('/') != std::string::npos && actor.find('\0') == std::string::npos;
}

class app_check {
 public:
  app_check(std::string name, bool has_tenants, findings& out)
      : name_(std::move(name)), has_tenants_(has_tenants), out_(&out) {}

  /// Keeps each shard's report from its leader, or else from the replica that has applied most.
  void add(const node_report& node, const app_report& app) {
    bool has_faulty_replica = false;
    for (const auto& [group, shard] : app.shards) {
      // A replica with a problem is behind, and check_processors() explains why.
      const auto* replica = lookup(node.replicas, group);
      if (replica != nullptr && replica->is_impaired()) {
        has_faulty_replica = true;
        continue;
      }
      auto& kept = shards_[group];
      if (kept == nullptr || std::pair(shard.is_leading, shard.position) >
                                 std::pair(kept->is_leading, kept->position)) {
        kept = &shard;
      }
    }
    if (!app.problem.empty() && !has_faulty_replica) {
      problems_[{app.has_schema_conflict, app.problem}].insert(node.id);
    }
    if (const auto* workers = lookup(node.workers, name_)) add(*workers);
    oldest_versions_[node.id] = app.oldest_version;
    for (const auto& one : app.overdue) overdue_[{one.effect, one.node}] = &one;
    do_clocks_disagree_ = do_clocks_disagree_ || app.do_clocks_disagree;
  }

  void run() const {
    check_dead_letters();
    check_pauses();
    check_effects();
    check_workflows();
    check_gaps();
    if (do_clocks_disagree_) {
      note(kind_named("clock"), "the two known clocks of its voters differ by over 2 s",
           remedy("start any node that is down, and on each machine: timedatectl set-ntp true"));
    }
    if (!check_state()) return;
    check_workers();
    if (const auto* shard = longest_without_worker()) return note_no_worker(*shard);
    if (workers_.unserved_ms > unserved_ms_max) note_no_worker();
    if (check_unserved_types()) return;
    check_queues();
    check_turns();
  }

  /// The version of the oldest unfinished workflow run, and the nodes whose programs are too new
  /// for it.
  [[nodiscard]] unsupported_runs runs_without_support() const {
    unsupported_runs found;
    for (const auto& [group, shard] : shards_) {
      const auto version = shard->oldest_run_version;
      if (version != 0 && (found.version == 0 || version < found.version)) found.version = version;
    }
    for (const auto& [id, oldest] : oldest_versions_) {
      if (found.version != 0 && oldest > found.version) found.nodes.insert(id);
    }
    return found;
  }

 private:
  void add(const workers_report& one) {
    workers_.version = std::max(workers_.version, one.version);
    workers_.unserved_ms = std::max(workers_.unserved_ms, one.unserved_ms);
    workers_.hung.insert(one.hung.begin(), one.hung.end());
    for (const auto& [type, own] : one.unserved_types) {
      auto& all = workers_.unserved_types[type];
      all = {std::max(all.unserved_ms, own.unserved_ms), all.waiting + own.waiting};
    }
    if (one.retried_ms > workers_.retried_ms) {
      workers_.retried_ms = one.retried_ms;
      workers_.retried_run = one.retried_run;
      workers_.retry_error = one.retry_error;
    }
    if (one.missing_version != 0) missing_versions_.insert(one.missing_version);
    workers_.held_actors += one.held_actors;
    if (one.held_actors == 0) return;
    workers_.held_actor = one.held_actor;
    workers_.held_for = one.held_for;
  }

  void note(finding_kind kind, const std::string& what, const remedy& fix,
            const node_set& on = {}) const {
    const auto where = on.empty() ? "" : " on " + node_names(on);
    out_->push_back({kind,
                     "app " + name_ + where + ": " + what,
                     fix,
                     on.empty() ? node_id{} : *on.begin(),
                     {},
                     name_});
  }

  void note_actor(finding_kind kind, const std::string& actor, const std::string& what,
                  const remedy& fix) const {
    note(kind, what, fix);
    out_->back().actor = actor;
  }

  template <class Number>
  [[nodiscard]] std::uint64_t total(Number shard_report::* count) const {
    std::uint64_t sum = 0;
    for (const auto& [group, shard] : shards_) sum += shard->*count;
    return sum;
  }

  /// The longest that any shard has been waiting since this time.
  [[nodiscard]] std::uint64_t longest_ms(std::uint64_t shard_report::* since_ms) const {
    std::uint64_t longest = 0;
    for (const auto& [group, shard] : shards_) {
      longest = std::max(longest, ms_between(shard->*since_ms, shard->cluster_time_ms));
    }
    return longest;
  }

  /// The shard with the highest value; null unless that is above `limit`.
  [[nodiscard]] const shard_report* highest(std::uint64_t shard_report::* value,
                                            std::uint64_t limit) const {
    const shard_report* found = nullptr;
    for (const auto& [group, shard] : shards_) {
      if (shard->*value > (found == nullptr ? limit : found->*value)) found = shard;
    }
    return found;
  }

  /// No command lists all tenants, so this adds `option` with the tenant that has the most.
  template <class Measure>
  [[nodiscard]] std::vector<std::string> for_tenant(std::vector<std::string> arguments,
                                                    Measure measure,
                                                    const char* option = "--tenant") const {
    if (!has_tenants_ || shards_.empty()) return arguments;
    const auto of_shard = [&](const auto& each) { return std::invoke(measure, *each.second); };
    const auto& group = std::ranges::max_element(shards_, {}, of_shard)->first;
    arguments.insert(arguments.end(), {option, group.substr(group.find(':') + 1)});
    return arguments;
  }

  /// Returns whether the app runs. If it does not, its queues are expected to wait.
  [[nodiscard]] bool check_state() const {
    const bool is_restoring = total(&shard_report::is_restore_unfinished) != 0;
    const bool is_stopped = is_restoring || total(&shard_report::is_stopped) != 0;
    if (is_restoring) {
      note(kind_named("restore_unfinished"), "its restore is unfinished, so it rejects all calls",
           remedy().ctl("wait for the restore. If its node is lost, repeat the same "
                        "command, as in docs/how-to/backup.md; every group needs a leader "
                        "for that: ",
                        {"status"}));
    } else if (is_stopped) {
      note(kind_named("app_stopped"), "it was restored and is stopped",
           remedy().offer("if this cluster should run its timers and effects: ",
                          {action::start_app, {}, name_}));
    }
    for (const auto& [problem, nodes] : problems_) {
      if (problem.first) {
        note(kind_named("schema_conflict"), problem.second,
             remedy().offer("restart there with a corrected program", action::fix_program, nodes,
                            name_),
             nodes);
      } else if (problem.second.find(codec::being_resharded_text) != std::string::npos) {
        note(kind_named("app_unavailable"), "it is being resharded, so its calls wait",
             remedy().ctl("wait for the resharding, or end it: ",
                          {"app", "reshard", name_, "--cancel"}),
             nodes);
      } else if (!is_stopped) {
        note(kind_named("app_unavailable"), problem.second,
             remedy("if this persists, read the log: journalctl -u troupe"), nodes);
      }
    }
    if (is_stopped || !problems_.empty()) return false;
    std::uint64_t ahead_ms = 0;
    for (const auto& [group, shard] : shards_) {
      ahead_ms = std::max(ahead_ms, ms_between(shard->cluster_time_ms, shard->time_ms));
    }
    if (ahead_ms <= time_ahead_ms_max) return true;
    note(
        kind_named("clock"),
        "its time stands still, because it is " + seconds_text(ahead_ms) + " ahead of cluster time",
        remedy().offer("once the clocks are correct: ", {action::reset_app_time, {}, name_}));
    return false;
  }

  void check_queues() const {
    const auto check = [this](std::uint64_t shard_report::* since_ms, std::uint64_t ms_max,
                              const char* what, const remedy& fix) {
      const auto ms = longest_ms(since_ms);
      if (ms <= ms_max) return;
      note(kind_named("backlog"), what + (" (the oldest by " + seconds_text(ms) + ")"), fix);
    };
    const remedy slow(
        "look for slow handlers, or actors that message each other without end, in "
        "the metric troupe_app_handler_runs_total");
    check(&shard_report::oldest_message_ms, work_late_ms_max, "messages are late", slow);
    check(&shard_report::next_tick_ms, work_late_ms_max, "timers are late", slow);
    check(&shard_report::oldest_outgoing_ms, work_late_ms_max, "messages to other shards are late",
          remedy().ctl("check that every shard has a leader: ", {"placement", "show"}));
    const auto effect_age = [](const shard_report& shard) {
      return ms_between(shard.oldest_effect_ms, shard.cluster_time_ms);
    };
    check(&shard_report::oldest_effect_ms, effect_age_ms_max, "effects are late",
          remedy().ctl("list them with their errors: ",
                       for_tenant({"app", "effects", name_}, effect_age)));
  }

  /// Of the shards whose work waits while no worker has their version; null if there is none. That
  /// also explains late messages, and the pauses of their senders.
  [[nodiscard]] const shard_report* longest_without_worker() const {
    const shard_report* longest = nullptr;
    for (const auto& [group, shard] : shards_) {
      if (shard->waiting_actors == 0 || shard->workers != 0) continue;
      if (longest == nullptr || shard->waiting_ms > longest->waiting_ms) longest = shard;
    }
    return longest;
  }

  [[nodiscard]] remedy start_worker(const std::string& version) const {
    return remedy().ctl("start a worker of version " + version + ", and check that it appears: ",
                        {"app", "workers", name_});
  }

  void note_no_worker(const shard_report& longest) const {
    const auto version = std::to_string(workers_.version == 0 ? longest.version : workers_.version);
    note(kind_named("no_worker"),
         "work waits, and no worker of version " + version + " is running (waiting actors: " +
             std::to_string(total(&shard_report::waiting_actors)) + "; the first for " +
             seconds_text(longest.waiting_ms) + ")",
         start_worker(version));
  }

  void note_no_worker() const {
    const auto version = std::to_string(workers_.version);
    note(kind_named("no_worker"),
         "it cannot handle calls, because it has had no worker of version " + version + " for " +
             seconds_text(workers_.unserved_ms),
         start_worker(version));
  }

  /// Returns whether work waits for such a type, which explains a backlog.
  [[nodiscard]] bool check_unserved_types() const {
    bool has_work = false;
    for (const auto& [type, own] : workers_.unserved_types) {
      if (own.waiting == 0 && own.unserved_ms <= unserved_ms_max) continue;
      has_work = has_work || own.waiting != 0;
      note(kind_named("no_worker"),
           "no worker has served the type " + type + " for " + seconds_text(own.unserved_ms) +
               " (waiting actors: " + std::to_string(own.waiting) + ")",
           start_worker(std::to_string(workers_.version) + " whose types include " + type));
    }
    return has_work;
  }

  void check_workers() const {
    for (const auto& [worker, why] : workers_.hung) {
      note(kind_named("worker_hung"),
           ("worker " + worker).append(" gets no work, because ").append(why),
           remedy().ctl(
               "read its log, and kill it. Its turns name the actor, which you can pause if "
               "it stops other workers too: ",
               {"app", "workers", name_}));
    }
    if (workers_.held_actors == 0) return;
    note_actor(
        kind_named("held_work"), workers_.held_actor,
        "work waits for " + workers_.held_for + ", which version " +
            std::to_string(workers_.version) + " lacks (actors: " +
            std::to_string(workers_.held_actors) + "; one is " + workers_.held_actor + ")",
        remedy().ctl("deploy or activate a version that has it: ", {"app", "versions", name_}));
  }

  void check_turns() const {
    if (const auto* late = highest(&shard_report::waiting_ms, work_late_ms_max)) {
      note(kind_named("backlog"),
           "its workers are behind (work has waited for " + seconds_text(late->waiting_ms) + ")",
           remedy().ctl("start more workers, or look for a slow handler: ",
                        {"app", "workers", name_}));
    }
    const auto* late = highest(&shard_report::retried_ms, effect_age_ms_max);
    const auto* thrown = late == nullptr ? nullptr : lookup(late->pauses, std::string("exception"));
    if (thrown != nullptr && thrown->actor == late->retried_actor) return;  // see check_pauses()
    if (late != nullptr && late->retried_actor != workers_.retried_run) {
      remedy fix("read the workers' logs, and check the service that it calls");
      if (can_be_named(late->retried_actor)) {
        fix.ctl(". To see the item: ", actor_command("show", name_, late->retried_actor));
      }
      note_actor(kind_named("backlog"), late->retried_actor,
                 "a handler of " + late->retried_actor + " has asked for retries for " +
                     seconds_text(late->retried_ms),
                 fix);
    }
  }

  void check_dead_letters() const {
    const auto letters = total(&shard_report::dead_letters);
    if (letters == 0) return;
    remedy fix;
    fix.ctl("", for_tenant({"app", "dead-letters", name_}, &shard_report::dead_letters))
        .say("; then retry or drop them");
    note(kind_named("dead_letters"), "it has dead letters (" + std::to_string(letters) + ")", fix);
    // Of another kind, because the alert for the letters may have been firing for weeks.
    if (total(&shard_report::are_dead_letters_full) != 0) {
      note(kind_named("app_unavailable"), "it rejects calls, because it has too many dead letters",
           fix);
    }
    // This count never falls, so it is a fault only until the remaining letters are resolved.
    if (const auto lost = total(&shard_report::dead_letters_dropped); lost != 0) {
      note(
          kind_named("dead_letters"),
          "dead letters were lost for lack of space (" + std::to_string(lost) +
              " since the app was created)",
          remedy()
              .ctl("fix their cause, then run them again: ",
                   for_tenant({"app", "retry", name_, "--all"}, &shard_report::dead_letters))
              .ctl("; or delete them: ",
                   for_tenant({"app", "drop", name_, "--all"}, &shard_report::dead_letters), true));
    }
  }

  void note_paused_type(const std::string& type, std::uint64_t paused_ms) const {
    remedy fix;
    if (type.empty()) {
      fix.ctl("when its work may continue: ", {"app", "resume", name_});
    } else {
      fix.ctl("when its work may continue: ", {"app", "resume", name_, type});
    }
    note(kind_named("paused"),
         "an operator has paused " + (type.empty() ? "it" : "its type " + type) + " (for " +
             seconds_text(paused_ms) + ")",
         fix);
  }

  void note_throwing_handler(const std::string& actor, const std::string& detail,
                             remedy fix) const {
    if (can_be_named(actor)) fix.ctl("; to see the error: ", actor_command("show", name_, actor));
    fix.say("; deploy a fix or repair the service that it calls, and it continues by itself");
    if (can_be_named(actor)) {
      fix.ctl("; or discard the actor's inbox: ", actor_command("purge", name_, actor), true);
    }
    note_actor(kind_named("paused"), actor,
               "actors are blocked by a handler that keeps throwing" + detail, fix);
  }

  void check_pauses() const {
    struct pauses {
      std::uint64_t count = 0;
      std::uint64_t longest_ms = 0;
      std::string actor;
    };
    std::map<std::string, pauses> by_reason;
    for (const auto& [group, shard] : shards_) {
      for (const auto& [reason, pause] : shard->pauses) {
        if (pause.count == 0 || reason.starts_with(waiting_restart_prefix)) continue;
        auto& all = by_reason[reason];
        const auto ms = ms_between(pause.since_ms, shard->cluster_time_ms);
        if (ms >= all.longest_ms) all = {all.count, ms, pause.actor};
        all.count += pause.count;
      }
    }
    for (const auto& [reason, all] : by_reason) {
      if (reason.starts_with(paused_type_prefix)) {
        note_paused_type(reason.substr(paused_type_prefix.size()), all.longest_ms);
        continue;
      }
      const auto detail = " (" + std::to_string(all.count) + " in all; " + all.actor +
                          (all.actor.empty() ? "for " : " for ") + seconds_text(all.longest_ms) +
                          ")";
      remedy fix;
      const auto has_it = [&](const shard_report& shard) { return shard.pauses.contains(reason); };
      fix.ctl("list them: ", for_tenant({"app", "paused", name_}, has_it));
      if (reason == "operator") {
        fix.say("; then resume each");
        if (can_be_named(all.actor)) fix.ctl(": ", actor_command("resume", name_, all.actor));
        note_actor(kind_named("paused"), all.actor, "an operator has paused actors" + detail, fix);
      } else if (reason == "exception") {
        if (all.longest_ms > pause_ms_max) note_throwing_handler(all.actor, detail, fix);
      } else if (all.longest_ms > pause_ms_max && longest_without_worker() == nullptr) {
        fix.offer("; deploy a fix and run ", {action::resume_app, {}, name_});
        if (can_be_named(all.actor)) {
          fix.ctl("; or discard the actor's inbox: ", actor_command("purge", name_, all.actor),
                  true)
              .ctl("; or the whole actor: ", actor_command("delete", name_, all.actor), true);
        }
        note_actor(kind_named("paused"), all.actor,
                   (reason == "own_sends" ? "actors are paused because too many of their sends wait"
                                          : "actors are paused because their shard is full") +
                       detail,
                   fix);
      }
    }
  }

  void check_effects() const {
    for (const auto& [key, overdue] : overdue_) {
      const auto node = node_name(overdue->node);
      note(kind_named("effect_overdue"),
           "attempts of " + overdue->effect + " are overdue on " + node + " (" +
               std::to_string(overdue->count) + " in all; the oldest has run for " +
               seconds_text(overdue->longest_ms) + ")",
           remedy("check the service that it calls, and make the handler return by its deadline; "
                  "a restart of " +
                  node + " ends them"));
    }
    for (const auto& [group, shard] : shards_) {
      // Attempts that time out, or have long pauses, would take minutes to reach the count.
      const bool is_slow =
          !shard->oldest_effect_error.empty() && shard->oldest_effect_attempts > 1 &&
          ms_between(shard->oldest_effect_ms, shard->cluster_time_ms) > step_retried_ms_max;
      if (shard->oldest_effect_attempts <= effect_attempts_max && !is_slow) continue;
      note(kind_named("effect_failing"),
           "an effect has not succeeded in " + std::to_string(shard->oldest_effect_attempts) +
               " attempts: " + shard->oldest_effect_error,
           remedy().ctl("check the service that it calls: ",
                        for_tenant({"app", "effects", name_},
                                   [&](const shard_report& one) { return &one == shard; })));
      break;
    }
    if (const auto waiting = total(&shard_report::undeclared_results); waiting != 0) {
      note(kind_named("undeclared_results"),
           "results of effects wait for the active version's schema (" + std::to_string(waiting) +
               ")",
           remedy().ctl("finish the upgrade on every node, or run ", {"group", "unpin", name_}));
    }
  }

  void check_stuck_runs() const {
    const auto stuck = total(&shard_report::stuck_runs);
    if (stuck == 0) return;
    remedy fix;
    fix.ctl("list them: ", for_tenant({"workflow", "list", name_, "--phase", "stuck"},
                                      &shard_report::stuck_runs, "--prefix"));
    if (!missing_versions_.empty()) {
      const auto version = std::to_string(*missing_versions_.begin());
      fix.say("; those that need version " + version + " continue by themselves once you start " +
              "a worker of that version that keeps its runs, as in " +
              "docs/how-to/repair-apps.md. For the others");
    }
    fix.ctl(missing_versions_.empty() ? "; fix the cause, then: " : ", fix the cause, then: ",
            for_tenant({"workflow", "resume", name_, "--phase", "stuck"}, &shard_report::stuck_runs,
                       "--prefix"));
    note(kind_named("workflow_stuck"), "workflow runs are stuck (" + std::to_string(stuck) + ")",
         fix);
  }

  void check_waiting_restarts() const {
    std::uint64_t count = 0;
    std::string run;
    std::string why;
    for (const auto& [group, shard] : shards_) {
      for (const auto& [reason, waits] : shard->pauses) {
        if (!reason.starts_with(waiting_restart_prefix)) continue;
        count += waits.count;
        if (!run.empty()) continue;
        run = waits.actor;
        why = reason.substr(waiting_restart_prefix.size());
      }
    }
    if (count == 0) return;
    remedy fix("cancel or terminate a child that never ends, and detach it in the code");
    const auto has_run = [&](const shard_report& shard) {
      return shard.pauses.contains(std::string(waiting_restart_prefix) + why);
    };
    fix.ctl(". Each run's error names its child: ",
            for_tenant({"workflow", "list", name_, "--phase", "running"}, has_run, "--prefix"));
    note_actor(kind_named("workflow_waiting"), run,
               "workflow runs have waited for over an hour to restart (" + std::to_string(count) +
                   ")" + (run.empty() ? "" : ", such as " + run + ": " + why),
               fix);
  }

  void check_retried_steps() const {
    if (workers_.retried_ms <= step_retried_ms_max) return;
    const auto& run = workers_.retried_run;
    remedy fix(
        "check the service that the step calls, or deploy a fix. Other runs may be failing too, "
        "and the console's list of runs marks each");
    if (can_be_named(run)) {
      // `cancel` ends no retries under the rule `interrupt`, or of a shielded step or an undo step.
      fix.ctl(". To see the run: ", actor_command("show", name_, run, "workflow"))
          .ctl("; to retry at once: ", actor_command("retry-now", name_, run, "workflow"))
          .ctl("; to end it without undoing its steps (a finished run needs delete): ",
               actor_command("terminate", name_, run, "workflow"), true);
    }
    // A leader counts from the first failed attempt that it has seen itself.
    note_actor(kind_named("effect_failing"), run,
               "run " + run + " has retried a step for at least " +
                   seconds_text(workers_.retried_ms) + ": " + workers_.retry_error,
               fix);
  }

  void check_workflows() const {
    check_stuck_runs();
    check_waiting_restarts();
    check_retried_steps();
    if (const auto runs = runs_without_support(); !runs.nodes.empty()) {
      const auto version = std::to_string(runs.version);
      note(kind_named("workflow_version"),
           "the program does not support version " + version + ", which unfinished runs have",
           remedy("restart there with a program whose oldest_version is at most " + version +
                  ", until those runs have ended"),
           runs.nodes);
    }
  }

  void check_gaps() const {
    std::vector<std::string> gaps;
    for (const auto& [group, shard] : shards_) {
      if (shard->last_gap_ms != 0 && shard->cluster_time_ms != 0 &&
          ms_between(shard->last_gap_ms, shard->cluster_time_ms) < gap_age_ms_max) {
        gaps.push_back(group + " from shard " + std::to_string(shard->last_gap_from));
      }
    }
    if (gaps.empty()) return;
    note(kind_named("channel_gap"),
         "messages between shards were lost or repeated in a rollback (to " + first_few(gaps) + ")",
         remedy("check the data of those shards' actors; this is reported for 24 hours"));
  }

  std::string name_;
  bool has_tenants_;
  findings* out_;
  std::map<std::string, const shard_report*> shards_;
  std::map<std::pair<bool, std::string>, node_set> problems_;  ///< true: a schema conflict
  std::map<std::pair<std::string, node_id>, const overdue_report*> overdue_;
  std::map<node_id, std::uint32_t> oldest_versions_;
  workers_report workers_;
  std::set<std::uint32_t> missing_versions_;
  bool do_clocks_disagree_ = false;
};

std::map<std::string, app_check> collect_apps(const cluster_picture& cluster, findings& out) {
  std::map<std::string, app_check> apps;
  for (const auto* node : cluster.nodes()) {
    for (const auto& [name, app] : node->apps) {
      apps.try_emplace(name, name, is_kind(cluster, name), out).first->second.add(*node, app);
    }
  }
  return apps;
}

}  // namespace

void check_apps(const cluster_picture& cluster, findings& out) {
  for (const auto& [name, app] : collect_apps(cluster, out)) app.run();
}

std::map<std::string, unsupported_runs> find_unsupported_runs(const cluster_picture& cluster) {
  findings unused;
  std::map<std::string, unsupported_runs> by_app;
  for (const auto& [name, app] : collect_apps(cluster, unused)) {
    if (auto runs = app.runs_without_support(); !runs.nodes.empty()) by_app[name] = std::move(runs);
  }
  return by_app;
}

}  // namespace troupe::health
