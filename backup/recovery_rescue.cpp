// troupe::rescue_cluster(): the steps of `troupectl rescue`, from inside a surviving node.
#include <algorithm>
#include <map>

#include "backup/best_survivor.hpp"
#include "backup/directory_calls.hpp"
#include "backup/recovery_call.hpp"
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

/// Every step may be repeated, so a run that fails for a passing reason simply starts again.
class rescue_attempt {
 public:
  rescue_attempt(node& on, cluster_rescue& rescuer, const placement::node_list& lost,
                 const rescue_options& options)
      : node_(on), rescuer_(rescuer), lost_(lost), options_(options) {}

  error run() {
    auto why = check_survivors();
    if (why.code == error_code::ok) why = rescue_all({std::string(codec::directory_group_name)});
    if (why.code != error_code::ok) return why;
    const auto state = current_directory(node_);
    if (!state) return state.error();
    if (is_placed()) return run_placed();
    std::vector<std::string> groups;
    for (const auto& entry : node_.inside().groups->all()) {
      if (!entry->is_stand_in()) groups.push_back(entry->name());
    }
    // This node may only now have learned of some, and not have started them yet.
    for (const auto& [id, group] : (*state)->groups) {
      if (group.is_shard() && node_.inside().apps->find(group.app)) groups.push_back(group.name);
    }
    return rescue_all(groups);
  }

 private:
  [[nodiscard]] bool is_placed() const {
    return node_.inside().cluster->mode() != placement::placement_mode::disabled;
  }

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

  error run_placed() {
    if (auto why = rescuer_.give_up(lost_); why.code != error_code::ok) return why;
    const auto survey = rescuer_.survey();
    if (!survey) return survey.error();
    const auto unknown = groups_named_in(survey->remains.unknown);
    const auto abandoned = groups_named_in(survey->remains.without_survivors);
    rescue_choices chosen{lost_};
    if (options_.adopt) chosen.adopted = unknown;
    if (options_.recreate_empty) chosen.recreated = abandoned;
    auto groups = groups_named_in(survey->remains.known);
    groups.insert(groups.end(), chosen.adopted.begin(), chosen.adopted.end());
    auto why = rescue_all(groups);
    if (why.code == error_code::ok) why = rescuer_.reset_placement(chosen);
    if (why.code != error_code::ok) return why;
    if (chosen.recreated != abandoned) return needs("recreate_empty", "no survivor", abandoned);
    if (chosen.adopted != unknown) return needs("adopt", "no record in the directory", unknown);
    return remove_lost_nodes();
  }

  static error needs(const std::string& option, const std::string& fault,
                     const std::vector<std::string>& groups) {
    return {error_code::refused,
            "the other groups are rescued, but these have " + fault + ": " +
                codec::list_of_groups(groups) + ". Placement is paused; repeat the call with `" +
                option + "`",
            {}};
  }

  /// Each group must first report that it runs without them. Starting again would reset that.
  error remove_lost_nodes() {
    auto why = repeat_for(options_.timeout, [this] {
      const auto left = rescuer_.remove(lost_);
      if (!left || left->empty()) return left ? error{} : left.error();
      return rescue_waits("some groups still count on node " + to_string(left->front()));
    });
    if (why.code != error_code::ok) return why;
    return change_directory(node_, placement::set_paused{false});
  }

  error rescue_all(const std::vector<std::string>& groups) {
    std::map<std::string, std::string> looks;
    for (const auto& group : groups) looks[group];
    const auto reached = rescuer_.reached();
    std::map<std::string, std::vector<rescue_view>> survivors;
    for (const auto id : reached) {
      const auto views = rescuer_.rescue_on(id, looks);
      if (!views) return views.error();
      for (const auto& [group, view] : *views) {
        if (view.quorum != quorum_state::outside) survivors[group].push_back(view);
      }
    }
    std::map<raft::node_id, std::map<std::string, std::string>> plans;
    const auto without_replica = is_placed() ? reached : placement::node_list{};
    for (const auto& group : groups_named_in(looks)) {
      const auto& views = survivors[group];
      if (views.empty()) return rescue_waits("no survivor runs " + group + " as a member");
      const auto position = best_survivor(views, without_replica);
      if (!position) return rescue_waits(group + ": " + position.error());
      const auto& best = views[*position];
      if (best.quorum == quorum_state::present) continue;
      for (const auto id : best.lost) {
        if (placement::has(lost_, id)) continue;
        return rescue_waits("node " + to_string(best.self) + " cannot reach node " + to_string(id));
      }
      plans[best.self][group] = best.plan;
    }
    return carry_out(plans);
  }

  error carry_out(const std::map<raft::node_id, std::map<std::string, std::string>>& plans) {
    for (const auto& [id, its] : plans) {
      const auto done = rescuer_.rescue_on(id, its);
      if (!done) return rescue_waits(done.error().message);  // a plan may be out of date
    }
    for (const auto& [id, its] : plans) {
      for (const auto& [group, plan] : its) {
        if (auto why = await_leader(id, group); why.code != error_code::ok) return why;
      }
    }
    return {};
  }

  /// Asks the rescued replica itself: the directory may not know the group.
  error await_leader(raft::node_id id, const std::string& group) {
    return repeat_for(options_.timeout, [&] {
      constexpr std::chrono::seconds timeout{5};
      auto& parts = node_.inside();
      awaited<result> reply;
      if (id == parts.facts->self) {
        parts.backend->barrier(group, timeout, false, reply.taker());
      } else {
        parts.others->ask(id, std::string(barrier_question), raft::bytes(group), timeout,
                          reply.taker());
      }
      const auto read = reply.wait(raft::unexpected(no_response()));
      // Another survivor leads it, so it has had an election.
      if (read || read.error().code == error_code::not_leader) return error{};
      return rescue_waits(group + " does not accept writes yet");
    });
  }

  node& node_;
  cluster_rescue& rescuer_;
  const placement::node_list& lost_;
  const rescue_options& options_;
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
    auto why = groups::repeat_for(options.timeout, [&] {
      auto obstacle = check_recovery_nodes(on, services);
      if (obstacle.code != error_code::ok) return obstacle;
      return groups::rescue_attempt(on, *services.rescuer, lost, options).run();
    });
    if (groups::may_pass(why)) why.code = error_code::change_pending;
    return why;
  });
}

}  // namespace troupe
