#include "cluster/planning/planner_actor.hpp"

#include <algorithm>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

#include "actors/gather.hpp"
#include "actors/logging.hpp"
#include "actors/recent_events.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/planner/app_plan.hpp"
#include "cluster/placement/planner/planner.hpp"
#include "cluster/placement/wording.hpp"
#include "cluster/planning/leader_rules.hpp"
#include "cluster/planning/member_rules.hpp"
#include "cluster/planning/node_reports.hpp"

namespace troupe::groups {
namespace {

// Times are in election timeouts, which are one second by default.
constexpr double between_reports = 5;
/// Moves that converge in quick succession share one plan.
constexpr double between_plans = 0.2;
/// While every node holds every group, the pause between reports is at most this, and a fifth of it
/// while there is work.
constexpr std::chrono::milliseconds between_questions{5'000};
constexpr std::chrono::microseconds pause_per_reported_group{200};
constexpr std::chrono::seconds between_transfers{1};
/// With very many groups, the pause is this many times as long as the plan took.
constexpr int pause_per_planning = 10;
/// How long a new app waits for further nodes to declare it. With placement enabled, each node that
/// misses the creation costs moves.
constexpr double wait_for_hosts = 3;
constexpr double wait_for_placed_hosts = 30;

struct planner_events {
  bool has_changes = false;        ///< of the directory
  bool has_app_changes = false;    ///< that plan_apps() depends on
  std::optional<bool> has_failed;  ///< once the proposals have completed: whether any has failed
  std::optional<placement::cluster_reports> reports;
};

class planner {
 public:
  planner(const actors::loop_actor& loop, cluster_parts node,
          std::shared_ptr<const neighbours> others)
      : node_(std::move(node)), others_(std::move(others)), inbox_(loop) {
    subscription_ = node_.cluster->subscribe([inbox = inbox_](const directory_change& change) {
      const bool concerns_apps = change.has_nodes_or_apps ||
                                 std::ranges::count(change.groups, placement::directory_group) != 0;
      inbox.post([&](auto& events) {
        events.has_changes = true;
        events.has_app_changes = events.has_app_changes || concerns_apps;
      });
    });
  }

  /// Does what is due. Returns when to call again, unless an event comes first.
  clock::time_point step(clock::time_point now) {
    now_ = now;
    proposals_.clear();  // an exception may have left some
    if (const auto term = node_.cluster->leading_term();
        term != (lead_ ? std::optional{lead_->term} : std::nullopt)) {
      if (term) {
        lead_.emplace(leadership{}).term = *term;
      } else {
        lead_.reset();
      }
    }
    receive(inbox_.take());
    // A plan must see the results of the previous one.
    if (!lead_ || is_proposing_) return never;

    const bool is_enabled = node_.cluster->mode() != placement::placement_mode::every_node;
    if (std::exchange(lead_->is_enabled, is_enabled) != is_enabled) {
      lead_->reports.reset();
      lead_->reports_due = now;
      lead_->transfers.clear();
    }
    if (now >= lead_->apps_due) plan_apps(is_enabled);
    if (proposals_.empty() && lead_->reports && now >= lead_->plan_due) {
      is_enabled ? plan_moves() : plan_roles();
    }
    if (!lead_->transfers.empty() && now >= lead_->transfers_due) send_transfers();
    if (!is_collecting_ && now >= lead_->reports_due) request_reports();
    if (!proposals_.empty()) send_proposals();

    auto next = lead_->apps_due;
    if (!is_collecting_) next = std::min(next, lead_->reports_due);
    if (lead_->reports) next = std::min(next, lead_->plan_due);
    if (!lead_->transfers.empty()) next = std::min(next, lead_->transfers_due);
    return is_proposing_ ? never : next;
  }

 private:
  static constexpr auto never = actors::loop_actor::idle;

  struct waiting_app {
    std::size_t hosts = 0;
    clock::time_point until;
  };

  /// Dropped when this node stops leading.
  struct leadership {
    raft::term term;
    clock::time_point apps_due;
    clock::time_point reports_due;
    clock::time_point plan_due = never;
    clock::time_point next_plan_at;  ///< the earliest, unless reports arrive
    std::optional<placement::cluster_reports> reports;
    bool are_reports_new = false;
    bool is_enabled = false;             ///< placement, when the last step ran
    leader_question question{true, {}};  ///< the next one, without placement
    std::vector<placement::leader_transfer> transfers;  ///< that plan_roles() has yet to send
    clock::time_point transfers_due;
    std::size_t group_count = 0;  ///< in the last full reports
    bool has_work = true;  ///< the last plan has begun, or was waiting for, something
    std::map<std::string, waiting_app> waiting;
    std::set<std::string> logged;  ///< the problems that still exist
  };

  [[nodiscard]] clock::duration timeouts(double count) const {
    const auto& facts = *node_.facts;
    return std::chrono::duration_cast<clock::duration>(facts.tick * facts.election_timeout_ticks *
                                                       count);
  }

  void receive(planner_events events) {
    if (events.has_failed.has_value()) is_proposing_ = false;
    if (events.reports) is_collecting_ = false;
    if (!lead_) return;
    if (events.has_app_changes) lead_->apps_due = now_;
    // A joining node may have registered.
    if (events.has_app_changes && !lead_->is_enabled) lead_->reports_due = now_;
    if (events.has_failed.value_or(false)) {
      lead_->apps_due = std::min(lead_->apps_due, now_ + timeouts(between_plans));
    }
    // A plan takes time in proportion to all groups, and a new or removed one calls for no move.
    if (events.has_app_changes || (events.has_changes && lead_->has_work)) {
      lead_->plan_due = lead_->next_plan_at;
    }
    if (events.reports && (!asked_ || !lead_->is_enabled)) {
      lead_->reports = std::move(events.reports);
      lead_->are_reports_new = true;
      lead_->plan_due = now_;
      if (!lead_->waiting.empty()) lead_->apps_due = now_;
    }
  }

  void request_reports() {
    lead_->reports_due = now_ + timeouts(between_reports);
    asked_.reset();
    if (!lead_->is_enabled) {
      lead_->reports_due = now_ + question_pause();
      lead_->reports.reset();
      asked_ = std::exchange(lead_->question, {true, {}});
      node_.cluster->read([&](const placement::directory& state) {
        if (!awaits_promotion(state, [this](auto id) { return is_up(id); })) return;
        asked_->is_brief = false;
        ask_again_soon();
      });
    }
    const auto post = [inbox = inbox_](placement::cluster_reports reports) {
      inbox.post([&](auto& events) { events.reports = std::move(reports); });
    };
    collect_reports(node_, *others_, post, asked_);
    is_collecting_ = true;
  }

  [[nodiscard]] clock::duration question_pause() const {
    return std::min<clock::duration>(timeouts(between_reports), between_questions);
  }

  /// Full reports take time in proportion to the groups.
  void ask_again_soon() {
    const clock::duration pause = pause_per_reported_group * lead_->group_count;
    lead_->reports_due = std::min(lead_->reports_due, now_ + std::max(pause, question_pause() / 5));
  }

  [[nodiscard]] bool is_up(raft::node_id id) const {
    return id == node_.facts->self || node_.facts->nodes->is_connected(id);
  }

  /// `success` is logged if the directory applies the command.
  void propose(const placement::command& command, std::string success) {
    proposals_.emplace_back(command, std::move(success));
  }

  /// The repair of one node may move thousands of a kind's groups.
  [[nodiscard]] actors::severity severity_of(const placement::command& command) const {
    const auto* const move = std::get_if<placement::move_group>(&command);
    bool is_of_kind = false;
    node_.cluster->read([&](const placement::directory& state) {
      const auto* group = move == nullptr ? nullptr : placement::lookup(state.groups, move->group);
      is_of_kind = group != nullptr && state.is_kind(group->app);
    });
    return is_of_kind ? actors::severity::debug : actors::severity::info;
  }

  void send_proposals() {
    const actors::gather<bool> all(
        [inbox = inbox_](bool has_failed) {
          inbox.post([=](auto& events) { events.has_failed = has_failed; });
        },
        false);
    is_proposing_ = true;
    for (auto& [command, success] : std::exchange(proposals_, {})) {
      const bool is_move = std::holds_alternative<placement::move_group>(command) ||
                           std::holds_alternative<placement::cancel_move>(command);
      auto done = [all, is_move, how = severity_of(command),
                   success = std::move(success)](const directory_result& outcome) {
        if (outcome.why.code == error_code::ok) {
          // The directory's processor sums up the moves of kinds.
          if (is_move && how != actors::severity::debug) {
            actors::note_event(actors::event_kind::move, success);
          }
          return actors::log_as(how, "{}", success);
        }
        actors::log_debug("not applied ({}): {}", success, outcome.why.message);
        all.update([](bool& has_failed) { has_failed = true; });
      };
      node_.cluster->propose(command, lead_->term, std::move(done));
    }
  }

  // ---- apps -------------------------------------------------------------------------------------

  void plan_apps(bool is_enabled) {
    placement::app_plan plan;
    std::set<std::string> problems;
    node_.cluster->read([&](const placement::directory& state) {
      plan = placement::plan_apps(state);
      for (const auto& problem : plan.problems) {
        // Normal while the nodes start one after another.
        if (problem.kind == placement::app_problem_kind::too_few_hosts) continue;
        problems.insert("app " + problem.app + ": " + placement::describe(problem, state));
      }
    });
    for (const auto& activation : plan.activations) {
      propose(activation, "app " + activation.app + ": all nodes support version " +
                              std::to_string(activation.version));
    }
    lead_->apps_due = never;
    const auto waited = std::exchange(lead_->waiting, {});
    for (const auto& [app, hosts, is_complete] : plan.creations) {
      const auto* before = placement::lookup(waited, app.name);
      const auto patience = is_enabled && !app.is_kind() ? wait_for_placed_hosts : wait_for_hosts;
      const auto& waits = lead_->waiting[app.name] =
          before != nullptr && before->hosts == hosts
              ? *before
              : waiting_app{hosts, now_ + timeouts(patience)};
      if (!is_complete && now_ < waits.until) {
        lead_->apps_due = std::min(lead_->apps_due, waits.until);
      } else if (auto obstacle = create(app)) {
        problems.insert("app " + app.name + " is not created yet: " + *obstacle);
      }
    }
    for (const auto& problem : problems) {
      if (!lead_->logged.contains(problem)) actors::log_warning("{}", problem);
    }
    lead_->logged = std::move(problems);
  }

  /// Returns what prevents the creation, if an operator should know.
  std::optional<std::string> create(const placement::app_record& app) {
    if (app.is_kind()) {
      propose(placement::create_app{app.name, app.active_version, {}},
              "kind " + app.name + ": groups can be created from now on");
      return std::nullopt;
    }
    const auto state = node_.cluster->snapshot();
    // One app per plan, so that each sees the load of the one before.
    const bool is_enabled = state->mode != placement::placement_mode::every_node;
    if (is_enabled && (!lead_->reports || !proposals_.empty())) return std::nullopt;
    auto voters =
        placement::place_new_groups(*state, lead_->reports.value_or(placement::cluster_reports{}),
                                    app, app.shard_count, node_.cluster->now_ms());
    if (!voters) return placement::describe(placement::wait{voters.error(), {}, {}});
    if (state->groups.size() + app.shard_count > placement::many_groups_max) {
      return placement::describe({placement::rejection_code::too_many_groups, {}, {}}, *state);
    }
    placement::create_app asked{app.name, app.active_version, {}};
    for (auto& shard : *voters) asked.shards.push_back({draw_group_id(), std::move(shard)});
    propose(asked,
            "app " + app.name + ": created with " + std::to_string(app.shard_count) + " shard(s)");
    return std::nullopt;
  }

  // ---- moves ------------------------------------------------------------------------------------

  void plan_moves() {
    lead_->plan_due = never;
    const auto began = clock::now();
    const auto state = node_.cluster->snapshot();
    const auto plan = placement::make_plan(*state, *lead_->reports, node_.cluster->now_ms());
    const auto took = clock::now() - began;
    lead_->next_plan_at = now_ + std::max(timeouts(between_plans), pause_per_planning * took);
    lead_->has_work =
        !plan.health.empty() || !plan.cancellations.empty() || !plan.moves.empty() ||
        !plan.waits.empty() ||
        std::ranges::any_of(state->groups, [](const auto& g) { return g.second.move.has_value(); });
    for (const auto& health : plan.health) {
      propose(health, "node " + to_string(health.node) + (health.is_down ? " is down" : " is up"));
    }
    for (const auto& [cancel, reason] : plan.cancellations) {
      propose(cancel, "group " + state->groups.at(cancel.group).name + ": move cancelled because " +
                          std::string(placement::describe(reason)));
    }
    for (const auto& move : plan.moves) {
      propose(move, "group " + state->groups.at(move.group).name + ": moving the voters to " +
                        node_names(move.voters) + " because " +
                        std::string(placement::describe(move.reason)));
    }
    // The directory does not record transfers, so the same reports would repeat them.
    if (!plan.health.empty() || !std::exchange(lead_->are_reports_new, false)) return;
    for (const auto& transfer : plan.transfers) {
      request(transfer, state->groups.at(transfer.group).name);
    }
  }

  /// While every node holds every group, each round of reports serves one plan.
  void plan_roles() {
    const auto reports = *std::exchange(lead_->reports, std::nullopt);
    for (const auto& [id, node] : reports.nodes) {
      if (node.share_in_ms == 0) ask_again_soon();
      if (node.share_in_ms.value_or(0) == 0) continue;
      const auto wait = std::min<std::uint64_t>(*node.share_in_ms, between_questions.count());
      lead_->reports_due = std::min(lead_->reports_due, now_ + std::chrono::milliseconds(wait));
    }
    if (asked_ && asked_->is_brief) {
      if (!lead_->transfers.empty() || !has_leader_wishes(reports)) return;
      lead_->question.is_brief = false;
      lead_->reports_due = now_;
      return;
    }
    node_.cluster->read([&](const placement::directory& state) {
      for (const auto& due : due_promotions(state, reports)) {
        propose(due,
                "node " + to_string(due.roles.begin()->first) + " has caught up, and is to vote");
      }
    });
    lead_->group_count = reports.groups.size();
    auto [transfers, served] = plan_leaders(reports);
    lead_->question.served = std::move(served);
    if (!transfers.empty()) ask_again_soon();
    lead_->transfers = std::move(transfers);
  }

  void send_transfers() {
    lead_->transfers_due = now_ + between_transfers;
    // A transfer to a node that has died would hold up the group's writes.
    std::erase_if(lead_->transfers, [this](const auto& transfer) { return !is_up(transfer.to); });
    for (const auto& transfer : take_batch(lead_->transfers)) {
      if (const auto entry = node_.groups->find(transfer.group)) request(transfer, entry->name());
    }
  }

  void request(const placement::leader_transfer& transfer, const std::string& group) {
    const auto timeout =
        std::chrono::duration_cast<std::chrono::milliseconds>(timeouts(between_reports));
    const auto ignore = [](const result&) {};  // the next reports show what happened
    if (transfer.from != node_.facts->self) {
      codec::request asked;
      asked.kind = codec::request_kind::transfer;
      asked.group = group;
      asked.data = raft::bytes(to_string(transfer.to));
      return ask_node(*node_.links, transfer.from, std::move(asked), now_, timeout, ignore);
    }
    const auto entry = node_.groups->find(transfer.group);
    if (const auto member = entry ? entry->actor() : std::nullopt) {
      actors::send(*member,
                   transfer_request{transfer.to, now_ + timeout,
                                    std::make_shared<actors::promise>(ignore, entry->not_taken())});
    }
  }

  cluster_parts node_;
  std::shared_ptr<const neighbours> others_;
  actors::inbox<planner_events> inbox_;
  std::shared_ptr<void> subscription_;

  clock::time_point now_;
  std::vector<std::pair<placement::command, std::string>> proposals_;  ///< of this step
  bool is_proposing_ = false;
  bool is_collecting_ = false;
  std::optional<leader_question> asked_;  ///< in the last round of reports
  std::optional<leadership> lead_;
};

}  // namespace

void start_planner(actors::loop_actor& loop, caf::actor_system& system, cluster_parts node,
                   std::shared_ptr<const neighbours> others) {
  const auto work = std::make_shared<planner>(loop, std::move(node), std::move(others));
  loop.start(system, [work](clock::time_point now) { return work->step(now); });
}

}  // namespace troupe::groups
