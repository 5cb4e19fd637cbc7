#include "node/node_membership.hpp"

#include <algorithm>
#include <memory>
#include <optional>
#include <utility>

#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/wording.hpp"
#include "cluster/planning/node_reports.hpp"
#include "codec/feature.hpp"
#include "codec/same_address.hpp"
#include "groups/peers/next_book.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {
namespace {

constexpr std::chrono::seconds join_timeout{5};

/// One call's work on one node.
class node_change : public std::enable_shared_from_this<node_change> {
 public:
  using step = void (node_change::*)();

  node_change(node& via, raft::node_id id, std::string address, std::function<void(error)> done)
      : via_(via),
        facts_(via.inside().facts),
        groups_(via.inside().groups),
        cluster_(via.inside().cluster),
        id_(id),
        address_(std::move(address)),
        done_(std::move(done)) {}

  /// Takes `next` with a current view of the directory.
  void read_then(step next) {
    if (id_.is_none()) return fail(error_code::invalid_argument, "is not a valid node");
    if (!nodes().founding_of(placement::directory_group).is_founded) return (this->*next)();
    cluster_->catch_up([self = shared_from_this(), next](const error& why) {
      // change_members() can tell whether this node has been removed meanwhile.
      const bool may_have_left = next == &node_change::remove && !self->is_placed();
      if (why.code != error_code::ok && !may_have_left) return self->done_(why);
      self->cluster_->read([&](const placement::directory& state) { self->note(state); });
      ((*self).*next)();
    });
  }

  void add() {
    if (!split_address(address_)) {
      return fail(error_code::invalid_argument, "needs an address of the form host:port");
    }
    if (!is_placed()) return add_voter();
    if (!record_) {
      if (is_in_a_plain_group()) return fail(error_code::change_pending, "is still being removed");
      if (rejects_address()) return;
    }
    if (!record_ || !nodes().configuration_of(placement::directory_group).contains(id_)) {
      return introduce_node(via_.inside(), id_, address_, done_);
    }
    if (codec::is_same_address(nodes().address_of(id_), address_)) return done_({});
    fail(error_code::invalid_argument,
         "is known at " + nodes().address_of(id_) + ", not at " + address_);
  }

  void remove() {
    if (!is_placed()) return remove_member(done_);
    if (record_) return remove_record();
    if (is_in_a_plain_group()) return report_leaving();
    done_({});
  }

  void replace() {
    if (address_.empty()) address_ = nodes().address_of(id_);
    if (!record_ || !split_address(address_)) return add();
    const bool has_its_disk = nodes().remembered()[id_].birth == record_->description.storage_id ||
                              (!is_placed() && !record_->has_registered());
    const bool is_running = id_ == facts_->self || (nodes().is_connected(id_) && has_its_disk);
    // A node that has not registered may have connected all the same, and then some peers expect
    // that disk. Only one that the directory's group has yet to add is known to have none.
    const bool is_being_added = !record_->has_registered() &&
                                !nodes().configuration_of(placement::directory_group).contains(id_);
    if (is_being_added || (is_running && is_placed())) return add();
    if (!is_running) return remove_for_replacement();
    // After a power failure, a node's connections stay open for a few seconds.
    const auto decide = [self = shared_from_this()](const placement::cluster_reports& reports) {
      reports.nodes.contains(self->id_) ? self->add() : self->remove_for_replacement();
    };
    collect_reports(via_.inside(), *via_.inside().others, decide, leader_question{true, {}});
  }

 private:
  void remove_for_replacement() {
    if (rejects_address()) return;
    if (is_placed()) return remove_record();
    // During an upgrade it could be removed, but not added again: add() says so.
    const auto level = std::max(nodes().agreed(), nodes().connected_level(facts_->level_max));
    if (!supports(level, codec::feature::assigned_roles)) return add();
    remove_member([self = shared_from_this()](const error& why) {
      why.code == error_code::ok ? self->report_leaving() : self->done_(why);
    });
  }

  [[nodiscard]] const peer_table& nodes() const { return *facts_->nodes; }

  [[nodiscard]] bool is_placed() const {
    return cluster_->mode() != placement::placement_mode::every_node;
  }

  void add_voter() {
    member_request asked;
    asked.wanted.changes.push_back({raft::change_kind::add_voter, id_, address_});
    change_members(via_, std::move(asked), [done = done_](error why, change_progress progress) {
      done(progress == change_progress::assigned ? error{} : std::move(why));
    });
  }

  void remove_member(std::function<void(error)> done) {
    member_request asked{.group = {}, .wanted = {}, .is_resumed = true};
    asked.wanted.changes.push_back({raft::change_kind::remove, id_, {}});
    change_members(via_, std::move(asked),
                   [done = std::move(done)](error why, auto) { done(std::move(why)); });
  }

  /// The directory's leader checks this too, but only after the node's record has changed.
  [[nodiscard]] bool rejects_address() const {
    const auto why = address_objection(id_, address_, nodes());
    if (!why.empty()) done_({error_code::invalid_argument, why, {}});
    return !why.empty();
  }

  void note(const placement::directory& state) {
    if (const auto* found = placement::lookup(state.nodes, id_)) record_ = *found;
    const bool is_paused = state.mode == placement::placement_mode::paused;
    for (const auto& [id, group] : state.groups) {
      const bool needs_node =
          group.is_placed() ? group.counts_on(id_) : placement::has(group.possible_voters, id_);
      if (needs_node && groups_left_++ == 0) first_left_ = group.name;
      // A move that has begun finishes during a pause.
      const bool needs_move =
          group.is_placed() ? group.desired.contains(id_) : group.desired.is_voter(id_);
      waits_for_resume_ = waits_for_resume_ || (is_paused && needs_move);
    }
  }

  /// Including the directory.
  [[nodiscard]] bool is_in_a_plain_group() const {
    return std::ranges::any_of(groups_->all(), [this](const auto& entry) {
      return !entry->is_shard() && nodes().configuration_of(entry->id()).contains(id_);
    });
  }

  void remove_record() {
    if (groups_left_ == 0) {
      return propose(placement::remove_node{id_}, &node_change::report_leaving);
    }
    if (waits_for_resume_) {
      const placement::wait paused{placement::wait_reason::placement_paused, {}, {}};
      return fail(error_code::refused, "cannot leave its groups: " + placement::describe(paused));
    }
    if (record_ && record_->is_draining) return report_draining();
    propose(placement::set_draining{id_, true}, &node_change::report_draining);
  }

  void report_leaving() {
    // The others disconnect a node that has left, so it cannot see the end. It has no vote by now.
    if (id_ == facts_->self) return done_({});
    fail(error_code::change_pending, "is leaving its last groups");
  }

  void report_draining() {
    fail(error_code::change_pending,
         "is draining; groups left: " + std::to_string(groups_left_) + ", such as " + first_left_);
  }

  void propose(const placement::command& command, step next) {
    cluster_->propose(command, std::nullopt, [self = shared_from_this(), next](directory_result r) {
      if (r.why.code == error_code::ok) return ((*self).*next)();
      // The planner, or another caller, has acted since the directory was read.
      const bool is_outdated =
          r.rejection && (r.rejection->code == placement::rejection_code::node_in_use ||
                          r.rejection->code == placement::rejection_code::unknown_node);
      if (is_outdated) r.why.code = error_code::change_pending;
      self->done_(std::move(r.why));
    });
  }

  void fail(error_code code, const std::string& why) const {
    done_({code, "node " + to_string(id_) + " " + why, {}});
  }

  node& via_;  ///< a node that stops fails what a call waits for
  std::shared_ptr<const node_facts> facts_;
  std::shared_ptr<const local_groups> groups_;
  std::shared_ptr<cluster_directory> cluster_;
  raft::node_id id_;
  std::string address_;
  std::function<void(error)> done_;

  std::optional<placement::node_record> record_;
  std::size_t groups_left_ = 0;  ///< that cannot do without the node yet
  std::string first_left_;
  bool waits_for_resume_ = false;
};

}  // namespace

void introduce_node(const node::internals& via, raft::node_id id, const std::string& address,
                    std::function<void(error)> done) {
  auto join = [backend = via.backend, id, address,
               done = std::move(done)](const directory_result& recorded) {
    if (recorded.why.code != error_code::ok) return done(recorded.why);
    codec::membership_request wanted;
    wanted.changes.push_back({raft::change_kind::add_learner, id, address});
    backend->change(std::string(codec::directory_group_name), wanted, join_timeout,
                    [done](const result& r) { done(r ? error{} : r.error()); });
  };
  via.cluster->propose(placement::register_node{id, {}}, std::nullopt, std::move(join));
}

void add_node(node& via, raft::node_id id, std::string address, std::function<void(error)> done) {
  std::make_shared<node_change>(via, id, std::move(address), std::move(done))
      ->read_then(&node_change::add);
}

error check_no_unregistered(node& via, raft::node_id id, const std::set<std::string>& ignored) {
  const auto& parts = via.inside();
  if (!parts.cluster) return {};
  // The directory cannot tell these, because it keeps the record of one that was removed.
  std::set<std::string> owners;
  for (const auto& group : parts.stored->unregistered()) {
    if (group.stored.app.empty()) owners.insert(group.stored.name);
  }
  parts.cluster->read([&](const placement::directory& state) {
    for (const auto& [group_id, group] : state.groups) {
      if (group.is_placed()) owners.insert(group.app);
    }
    std::erase_if(owners, [&](const std::string& owner) {
      const auto* const app = placement::lookup(state.apps, owner);
      const auto runs = [&](const auto& node) {
        return app ? node.second.has_app(*app) : node.second.description.supported.contains(owner);
      };
      return !state.nodes.contains(id) || ignored.contains(owner) ||
             std::ranges::any_of(state.nodes, runs);
    });
  });
  if (owners.empty()) return {};
  return {error_code::refused,
          "no node runs " + *owners.begin() +
              ", so its stored data is not copied to new nodes: add it again, or remove it",
          {}};
}

void remove_node(node& via, raft::node_id id, std::function<void(error)> done) {
  std::make_shared<node_change>(via, id, std::string{}, std::move(done))
      ->read_then(&node_change::remove);
}

void replace_node(node& via, raft::node_id id, std::string address,
                  std::function<void(error)> done) {
  std::make_shared<node_change>(via, id, std::move(address), std::move(done))
      ->read_then(&node_change::replace);
}

}  // namespace troupe::groups
