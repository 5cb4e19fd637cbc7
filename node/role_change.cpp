// The functions of node_membership.hpp for a cluster in which every node holds every group. They
// check the addresses, and take the steps that cluster/planning/member_rules.hpp chooses.
#include <algorithm>
#include <memory>
#include <utility>

#include "actors/gather.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/directory/level_check.hpp"
#include "cluster/planning/node_reports.hpp"
#include "cluster/planning/replica_keeper.hpp"
#include "codec/same_address.hpp"
#include "groups/peers/next_book.hpp"
#include "node/direct_removal.hpp"
#include "node/node_internals.hpp"
#include "node/node_membership.hpp"

namespace troupe::groups {
namespace {

constexpr std::chrono::seconds group_change_timeout{5};

placement::node_list removed_by(const codec::membership_request& wanted) {
  placement::node_list nodes;
  for (const auto& change : wanted.changes) {
    if (change.kind == raft::change_kind::remove) nodes = placement::with(nodes, change.id);
  }
  return nodes;
}

/// Why the directory cannot take over yet, and what the operator can do.
error why_members_wait(const node_facts& facts) {
  const auto& nodes = *facts.nodes;
  if (!nodes.founding_of(placement::directory_group).is_founded) {
    return {error_code::no_leader,
            "this node has no directory: it is starting or is no member, or the cluster began "
            "without a node, which must be started or removed first",
            {}};
  }
  const auto level = std::max(nodes.agreed(), nodes.common_level(facts.level_max));
  if (supports(level, codec::feature::assigned_roles)) {
    return {error_code::change_pending, "the cluster is raising its feature level", {}};
  }
  return {error_code::refused,
          "the members cannot change during an upgrade: run this release on every node, and then "
          "troupectl finish-upgrade. A node that is down can be removed before that, with "
          "troupectl member remove or node::remove_node()",
          {}};
}

/// One step. A node that stops fails what the step waits for, so no step outlives its node.
class role_change : public std::enable_shared_from_this<role_change> {
 public:
  role_change(const node::internals& via, member_request asked, member_handler done)
      : via_(via), asked_(std::move(asked)), done_(std::move(done)) {}

  void start() {
    const bool has_directory = nodes().founding_of(placement::directory_group).is_founded;
    const auto go_on = [self = shared_from_this(), has_directory](const error& why) {
      if (!has_directory && why.code != error_code::shutting_down) return self->before_take_over();
      if (why.code != error_code::ok) return self->finish(self->has_left() ? error{} : why);
      self->on_keeper([self] { self->read(); });
    };
    // Without a directory, the read only shows whether this node is stopping.
    via_.cluster->catch_up(go_on, has_directory ? query_options{}.timeout : via_.facts->tick);
  }

 private:
  [[nodiscard]] const peer_table& nodes() const { return *via_.facts->nodes; }
  void finish(error why) const { done_(std::move(why), progress_); }

  /// The rules take time in proportion to the number of groups.
  void on_keeper(std::function<void()> work) {
    via_.replicas->after_step([self = shared_from_this(), work = std::move(work)](const result& r) {
      r ? work() : self->finish(r.error());
    });
  }

  /// The others disconnect a node that has left, so it cannot see the end. It has no vote by then.
  [[nodiscard]] bool has_left() const {
    const auto self = via_.facts->self;
    if (!asked_.is_resumed || !placement::has(removed_by(asked_.wanted), self)) return false;
    bool is_out = false;
    via_.cluster->read([&](const placement::directory& state) {
      const auto may_vote = [&](const auto& group) {
        return placement::has(group.second.possible_voters, self) && state.is_run(group.second);
      };
      is_out = state.roles && state.role_of(self, nullptr) == placement::member_role::none &&
               std::ranges::none_of(state.groups, may_vote);
    });
    return is_out;
  }

  void read() {
    state_ = via_.cluster->snapshot();
    const auto& changes = asked_.wanted.changes;
    const bool only_updates = !changes.empty() && std::ranges::all_of(changes, [](const auto& c) {
      return c.kind == raft::change_kind::update;
    });
    const bool is_placed = state_->mode != placement::placement_mode::every_node;
    // The group's leader judges these.
    const bool is_direct = is_placed || only_updates || (changes.empty() && !state_->roles);
    if (is_direct && !asked_.group.empty()) return change_groups({asked_.group}, asked_.wanted, {});
    if (is_placed) {
      return finish({error_code::refused,
                     "placement is enabled and chooses the voters; add, remove or replace a node",
                     {}});
    }
    if (!state_->roles && !directory_supports(*via_.groups, codec::feature::assigned_roles)) {
      return before_take_over();
    }
    if (auto why = check_addresses(); why.code != error_code::ok) return finish(std::move(why));
    decide(nullptr);
  }

  void before_take_over() {
    if (!asked_.group.empty() && !via_.groups->find(asked_.group)) {
      return finish({error_code::unknown_group, "this node has no group " + asked_.group, {}});
    }
    const auto lost = removed_by(asked_.wanted);
    const auto is_up = [&](auto id) { return id == via_.facts->self || nodes().is_connected(id); };
    const auto is_member = [&](const auto& entry) {
      return nodes().configuration_of(entry->id()).contains(via_.facts->self);
    };
    if (!asked_.group.empty() || lost.empty() || lost.size() != asked_.wanted.changes.size() ||
        std::ranges::any_of(lost, is_up) || std::ranges::none_of(via_.groups->all(), is_member)) {
      return finish(why_members_wait(*via_.facts));
    }
    progress_ = change_progress::begun;
    remove_directly(via_, lost, removal_scope::all_groups,
                    [self = shared_from_this()](error why) { self->finish(std::move(why)); });
  }

  /// A new node may take the address of one that the same request removes. That one goes first.
  error check_addresses() {
    const auto leaving = removed_by(asked_.wanted);
    const auto& changes = asked_.wanted.changes;
    for (auto each = changes.begin(); each != changes.end(); ++each) {
      const auto& [kind, id, address] = *each;
      if (id.is_none()) return {error_code::invalid_argument, "node 0 is not a valid node", {}};
      if (address.empty() || kind == raft::change_kind::remove) continue;
      auto why = address_objection(id, address, nodes(), leaving);
      for (auto other = changes.begin(); other != each; ++other) {
        if (!codec::is_same_address(address, other->address)) continue;
        why = "address: " + address + " is given for both node " + to_string(id) + " and node " +
              to_string(other->id);
      }
      // Once it has connected, a new node is known at the address that it advertises.
      const auto* known = placement::lookup(state_->nodes, id);
      if (!asked_.is_resumed && known != nullptr && !known->is_draining &&
          nodes().is_in_a_group(id) && !codec::is_same_address(address, nodes().address_of(id))) {
        why = "address: node " + to_string(id) + " is known at " + nodes().address_of(id) +
              ", not at " + address;
      }
      if (!why.empty()) return {error_code::invalid_argument, std::move(why), {}};
      removes_first_ = removes_first_ || !address_objection(id, address, nodes()).empty();
    }
    if (removes_first_) {
      std::erase_if(asked_.wanted.changes,
                    [](const auto& c) { return c.kind != raft::change_kind::remove; });
    }
    return {};
  }

  void decide(const placement::cluster_reports* reports) {
    step_ = next_member_step(*state_, reports, asked_);
    if (step_.needs_reports) {
      return collect_reports(via_, *via_.others, [self = shared_from_this()](auto all) {
        self->on_keeper([self, all = std::move(all)] { self->decide(&all); });
      });
    }
    const auto code = step_.outcome.code;
    if (code == error_code::unknown_group && via_.groups->find(asked_.group)) {
      step_.outcome = {
          error_code::change_pending, "group '" + asked_.group + "' is not recorded yet", {}};
    }
    if (code == error_code::ok && removes_first_) {
      step_.outcome = {error_code::change_pending, "an address is still in use", {}};
    }
    act();
  }

  void act() {
    const auto go_on = [self = shared_from_this()](const error& why) {
      why.code == error_code::ok ? self->act() : self->finish(why);
    };
    if (!step_.introduced.empty()) {
      const auto added = step_.introduced.back();
      step_.introduced.pop_back();
      progress_ = change_progress::begun;
      return introduce_node(via_, added.id, added.address, go_on);
    }
    if (!step_.joint.empty()) return change_groups(step_.joint, {}, step_.outcome);
    if (!step_.command) return finish(step_.outcome);
    const bool assigns = std::holds_alternative<placement::assign_roles>(*step_.command);
    via_.cluster->propose(*step_.command, std::nullopt,
                          [self = shared_from_this(), assigns](const directory_result& r) {
                            self->proposed(r, assigns);
                          });
  }

  void proposed(const directory_result& r, bool assigns) {
    if (assigns && r.why.code == error_code::ok) progress_ = change_progress::assigned;
    if (assigns && r.why.code == error_code::outcome_unknown) progress_ = change_progress::begun;
    if (r.why.code == error_code::ok) return finish(step_.outcome);
    // The rules have tried the command, so the directory has changed since it was read.
    finish(r.rejection ? error{error_code::change_pending, r.why.message, {}} : r.why);
  }

  void change_groups(const std::vector<std::string>& names, const codec::membership_request& wanted,
                     error outcome) {
    if (outcome.code != error_code::ok) progress_ = change_progress::begun;
    const actors::gather<error> all(
        [self = shared_from_this()](const error& why) { self->finish(why); }, std::move(outcome));
    for (const auto& name : names) {
      via_.backend->change(name, wanted, group_change_timeout, [all](const result& r) {
        if (!r) all.update([&](error& why) { why = r.error(); });
      });
    }
  }

  const node::internals& via_;
  member_request asked_;
  member_handler done_;

  std::shared_ptr<const placement::directory> state_;
  bool removes_first_ = false;
  member_step step_;
  change_progress progress_ = change_progress::none;
};

/// The `lost` nodes, and any other that the directory's own rescue has dropped.
placement::role_map roles_after_rescue(const placement::directory& state, const peer_table& nodes,
                                       const std::vector<raft::node_id>& lost) {
  const auto peers = nodes.configuration_of(placement::directory_group);
  placement::role_map roles;
  for (const auto& [id, node] : state.nodes) {
    if (placement::has(lost, id) || (!peers.contains(id) && !nodes.is_connected(id))) {
      roles[id] = placement::member_role::lost;
    }
  }
  if (!roles.empty() && placement::with_roles(state.members, roles).voters.empty()) {
    for (const auto id : peers.voters) roles.emplace(id, placement::member_role::voter);
  }
  return roles;
}

}  // namespace

void change_members(node& via, member_request asked, member_handler done) {
  std::make_shared<role_change>(via.inside(), std::move(asked), std::move(done))->start();
}

void give_up_nodes(node& via, const std::vector<raft::node_id>& lost,
                   std::function<void(error)> done) {
  const auto& inside = via.inside();
  const auto decide = [&inside, lost, done = std::move(done)](const error& why) {
    if (why.code != error_code::ok) return done(why);
    const auto& nodes = *inside.facts->nodes;
    std::optional<placement::role_map> roles;
    inside.cluster->read([&](const placement::directory& state) {
      if (state.roles) roles = roles_after_rescue(state, nodes, lost);
    });
    if (!roles) return remove_directly(inside, lost, removal_scope::with_quorum, done);
    const error pending{error_code::change_pending, "the directory is dropping the lost nodes", {}};
    if (roles->empty()) {
      const auto peers = nodes.configuration_of(placement::directory_group);
      const auto is_member = [&](raft::node_id id) { return peers.contains(id); };
      return done(std::ranges::any_of(lost, is_member) ? pending : error{});
    }
    inside.cluster->propose(placement::assign_roles{{}, *roles}, std::nullopt,
                            [done, pending](const directory_result& r) {
                              done(r.why.code == error_code::ok ? pending : r.why);
                            });
  };
  if (!inside.facts->nodes->founding_of(placement::directory_group).is_founded) return decide({});
  inside.cluster->catch_up(decide);
}

}  // namespace troupe::groups
