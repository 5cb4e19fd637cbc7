// troupe::rescue_cluster(): the steps of `troupectl rescue`, from inside a surviving node.
#include <algorithm>
#include <map>

#include "backup/cluster_survey.hpp"
#include "backup/directory_calls.hpp"
#include "backup/recovery_call.hpp"
#include "cluster/directory/app_table.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "codec/group_name.hpp"
#include "codec/short_listing.hpp"
#include "node/node_internals.hpp"
#include "troupe/recovery.hpp"

namespace troupe::groups {
namespace {

error rescue_waits(std::string why) {
  return {error_code::no_leader, std::move(why), {}};
}

template <class Map>
std::vector<std::string> groups_named_in(const Map& groups) {
  std::vector<std::string> names;
  names.reserve(groups.size());
  for (const auto& [name, ignored] : groups) names.push_back(name);
  return names;
}

class rescue_run {
 public:
  rescue_run(node& on, cluster_rescue& rescuer, const placement::node_list& lost,
             const rescue_options& options)
      : node_(on),
        rescuer_(rescuer),
        lost_(lost),
        decided_{node_set(lost.begin(), lost.end()), options.adopt, options.recreate_empty, true} {}

  /// Takes steps until one has to wait or fails. Call it again after an error that may pass.
  error advance() {
    for (;;) {
      if (auto why = check_survivors(); why.code != error_code::ok) return why;
      const auto facts = survey();
      if (!facts) return facts.error();
      const auto step = next_rescue_step(*facts, decided_, history_);
      if (step.action == rescue_action::done) return {};
      if (step.action == rescue_action::resume_placement) {
        return change_directory(node_, placement::set_paused{false});
      }
      if (auto why = take(step, *facts); why.code != error_code::ok) return why;
    }
  }

 private:
  [[nodiscard]] error check_survivors() const {
    const auto reached = rescuer_.reached();
    for (const auto& [id, address] : node_.inside().facts->nodes->addresses()) {
      if (placement::has(reached, id) != placement::has(lost_, id)) continue;
      return rescue_waits("node " + to_string(id) +
                          (placement::has(lost_, id)
                               ? " is running, so it is not lost"
                               : " does not respond; start it, or name it as lost"));
    }
    return {};
  }

  /// Without placement, every node has every group.
  void add_local_groups(rescue_facts& facts, const placement::directory& state) const {
    const auto& parts = node_.inside();
    for (const auto& entry : parts.groups->all()) {
      if (!entry->is_stand_in() && parts.facts->nodes->founding_of(entry->id()).is_founded) {
        facts.expected.insert(entry->name());
      }
    }
    // This node may only now have learned of some, and not have started them yet.
    for (const auto& [id, group] : state.groups) {
      if (group.is_placed() && parts.apps->find(group.app)) facts.expected.insert(group.name);
    }
  }

  void add_remains(rescue_facts& facts, const cluster_remains& remains) const {
    for (const auto& [name, group] : remains.known) {
      if (!group.nodes.empty()) facts.expected.insert(name);
    }
    facts.unknown = groups_named_in(remains.unknown);
    if (decided_.adopts) facts.expected.insert(facts.unknown.begin(), facts.unknown.end());
    for (const auto& [name, nodes] : remains.without_survivors) {
      facts.without_survivors[name] = {nodes.begin(), nodes.end()};
    }
  }

  raft::expected<rescue_facts, error> survey() {
    // After its rescue, the directory may know more than this node has applied.
    const auto state =
        reaches_directory(node_) ? current_directory(node_) : node_.inside().cluster->snapshot();
    const auto placed = state ? rescuer_.survey() : raft::unexpected(state.error());
    if (!placed) return raft::unexpected(placed.error());
    rescue_facts facts{.is_placed = placed->mode != placement::placement_mode::disabled};
    facts.is_placed ? add_remains(facts, placed->remains) : add_local_groups(facts, **state);
    for (const auto& [name, app] : (*state)->apps) {
      if (app.is_kind()) facts.kinds.insert(name);
    }
    for (const auto id : rescuer_.reached()) {
      auto replicas = rescuer_.survivors_on(id);
      if (!replicas) return raft::unexpected(replicas.error());
      facts.add(id, *std::move(replicas));
    }
    return facts;
  }

  error take(const rescue_step& step, const rescue_facts& facts) {
    const auto abandoned = groups_named_in(facts.without_survivors);
    const auto once = [](bool& is_done, error why) {
      is_done = why.code == error_code::ok;
      return why;
    };
    switch (step.action) {
      case rescue_action::rescue:
        return rescue_due(step.needs.due);
      case rescue_action::pause_placement:
        return once(history_.has_paused, rescuer_.give_up(lost_));
      case rescue_action::reset_placement: {
        rescue_choices chosen{lost_};
        if (decided_.adopts) chosen.adopted = facts.unknown;
        if (decided_.recreates) chosen.recreated = abandoned;
        return once(history_.has_reset, rescuer_.reset_placement(chosen));
      }
      case rescue_action::remove_nodes:
        return once(history_.has_removed, remove_lost_nodes());
      case rescue_action::needs_recreate:
        return needs("recreate_empty", "no survivor", abandoned);
      case rescue_action::needs_adopt:
        return needs("adopt", "no record in the directory", facts.unknown);
      default:
        return rescue_waits(
            step.needs.troubles.empty()
                ? step.why
                : step.why + " (" +
                      rescue_outcomes(facts, step.needs, history_).summary("rescued") + ")");
    }
  }

  static error needs(const std::string& option, const std::string& fault,
                     const std::vector<std::string>& groups) {
    return {error_code::refused,
            "the other groups are rescued, but these have " + fault + ": " +
                codec::list_of_groups(groups) + ". Placement is paused; repeat the call with `" +
                option + "`",
            {}};
  }

  /// Each group must first report that it runs without them.
  error remove_lost_nodes() {
    const auto left = rescuer_.remove(lost_);
    if (!left || left->empty()) return left ? error{} : left.error();
    return rescue_waits("some groups still count on node " + to_string(left->front()));
  }

  error rescue_due(const std::vector<due_rescue>& due) {
    std::map<raft::node_id, text_by_group> plans;
    for (const auto& [group, best] : due) plans[best.self][group] = best.plan;
    text_by_group refused;
    for (const auto& [id, its] : plans) {
      auto done = rescuer_.rescue_on(id, its);
      if (!done) return rescue_waits(done.error().message);  // a plan may be out of date
      refused.merge(*done);
    }
    history_.note(due, refused);
    return refused.empty() ? error{} : rescue_waits(refused.begin()->second);
  }

  node& node_;
  cluster_rescue& rescuer_;
  const placement::node_list& lost_;
  const rescue_decisions decided_;
  rescue_history history_;
};

}  // namespace
}  // namespace troupe::groups

namespace troupe {

error rescue_cluster(node& on, std::vector<raft::node_id> lost, const rescue_options& options) {
  std::ranges::sort(lost);
  lost.erase(std::ranges::unique(lost).begin(), lost.end());
  if (lost.empty() || placement::has(lost, on.inside().facts->self)) {
    return {error_code::invalid_argument, "lost: name the other nodes that are lost", {}};
  }
  return groups::with_services(on, [&](const groups::backup_services& services) {
    groups::rescue_run run(on, *services.rescuer, lost, options);
    auto why = groups::repeat_for(options.timeout, [&] {
      const auto obstacle = check_recovery_nodes(services);
      return obstacle.code == error_code::ok ? run.advance() : obstacle;
    });
    if (groups::may_pass(why)) why.code = error_code::change_pending;
    return why;
  });
}

}  // namespace troupe
