// group_placement: all that the engine asks about which nodes hold a group. The engine replicates a
// group among the members that it has, and does not decide who they should be: cluster/ does, and
// implements this interface. Independent of its rules and of where it keeps its decisions.
//
// Without an implementation, every group is on every node, and only operators change its members.
// A group that is placed on only some nodes is called a shard here, also if it belongs to a kind.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "codec/generation.hpp"
#include "codec/membership.hpp"
#include "raft/core.hpp"
#include "troupe/group.hpp"
#include "troupe/quota.hpp"

namespace troupe::groups {

struct group_spec;

/// Where to send a request for a group.
struct group_route {
  raft::group_id id;
  std::vector<raft::node_id> nodes;  ///< those that are or may be voters; those that are up first
};

/// What to do with a request for a group that this node does not serve.
struct name_check {
  std::optional<result> outcome{};  ///< none: the group exists, so the request goes to its nodes
  /// The name is unknown here, but may be new. `outcome` holds only after catch_up().
  bool may_be_new = false;
  std::string exact_name{};  ///< of a kind's group that exists; see codec::exact_group_name()
};

/// The group that a message for some name is to reach.
struct message_receiver {
  std::string address;  ///< for requests: the exact name of a kind's group, or a fixed group's name
  raft::group_id id;
  /// last_removal() at its creation. A message that was sent before that removal may be meant for
  /// an earlier group of the name. 0 for a fixed group.
  std::uint64_t removal_before = 0;
};

/// The members that one group should have, and the way there. Only its group actor uses it.
class membership_plan {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  /// At most one of `change` and `transfer_to` is set.
  struct step {
    time_point next_at = time_point::max();  ///< when to ask for the next step
    std::optional<raft::configuration_change> change{};
    codec::generation generation{};  ///< of the plan; the change's entry must carry it
    raft::node_id transfer_to{};     ///< the leader is to leave, so this node must lead first
  };

  membership_plan() = default;
  membership_plan(const membership_plan&) = delete;
  membership_plan& operator=(const membership_plan&) = delete;
  virtual ~membership_plan() = default;

  /// Whether the leader has to follow the plan now. The group actor gets `due` when it changes.
  [[nodiscard]] virtual bool is_in_force() const = 0;
  /// Why the group may not make this change past the plan; code ok if it may.
  [[nodiscard]] virtual error objection_to(const codec::membership_request& wanted,
                                           const raft::core& core) const = 0;
  /// What the leader must do now. `recorded` is the newest generation in a committed entry. May
  /// have the core send heartbeats. A step that the core rejects is returned again later.
  [[nodiscard]] virtual step next_step(raft::core& core, codec::generation recorded,
                                       time_point now) = 0;
  /// The replica takes no steps for now, so what it has seen of its followers goes out of date.
  virtual void pause() = 0;
  /// Whether the plan for this shard only follows the cluster's members, and so moves no replica.
  [[nodiscard]] virtual bool is_on_every_node() const { return false; }

  /// Whether the cluster has yet to record that the group has committed an entry. The group actor
  /// gets `due` when it has.
  [[nodiscard]] virtual bool awaits_start() const { return false; }
  /// Whether a rescue came before the group's start. A lost group may then have had the same name.
  [[nodiscard]] virtual bool follows_rescue() const { return false; }
  /// For the leader, with a committed entry. The report may be lost. True if an earlier one has
  /// succeeded, which awaits_start() does not show while this node's view is behind.
  virtual bool report_start(raft::log_position /*entry*/) { return false; }
};

/// Thread-safe and non-blocking. The answers come from this node's view, which may be old.
class group_placement {
 public:
  group_placement() = default;
  group_placement(const group_placement&) = delete;
  group_placement& operator=(const group_placement&) = delete;
  virtual ~group_placement() = default;

  // ---- requests ---------------------------------------------------------------------------------

  [[nodiscard]] virtual std::optional<group_route> route(const std::string& group) const = 0;
  /// `is_remote`: the request is from a client or another node, and not from this program.
  [[nodiscard]] virtual name_check check_name(const std::string& group, bool is_remote) const = 0;
  /// After code ok, this node's view has every decision that was made before the call.
  virtual void catch_up(std::function<void(error)> done) = 0;
  /// Whether the group may hold this query for a long time, as it does a watch.
  [[nodiscard]] virtual bool may_wait(const std::string& group, std::string_view query) const = 0;
  /// The outcome of an empty query of this name, if that is shard_count_name() of an app with a
  /// group for each tenant. Any other request is for the tenant that has the name.
  [[nodiscard]] virtual std::optional<result> tenant_layout(const std::string& /*group*/) const {
    return std::nullopt;
  }

  // ---- replicas ---------------------------------------------------------------------------------

  /// `spec` must outlive the result.
  [[nodiscard]] virtual std::unique_ptr<membership_plan> plan_for(const group_spec& spec) = 0;
  /// Whether a decision that is newer than `recorded` has taken the group from `node`.
  [[nodiscard]] virtual bool has_moved_from(raft::group_id group, codec::generation recorded,
                                            raft::node_id node) const = 0;
  /// False if the group has been removed, or is newer than this node's view.
  [[nodiscard]] virtual bool may_exist(raft::group_id /*group*/) const { return true; }
  /// The processor version that a shard with these members should activate; 0 if there is none.
  [[nodiscard]] virtual std::uint32_t version_for(raft::group_id shard,
                                                  const raft::configuration& members) const = 0;

  // ---- channels ---------------------------------------------------------------------------------

  /// The position of the last removal of a kind's group; 0 if there was none. Takes no lock. It
  /// falls only if a restart or a rescue takes the view back.
  [[nodiscard]] virtual std::uint64_t last_removal() const { return 0; }
  /// The fixed group, or the group of a kind, with this name, even if this node's program does not
  /// have it. None for the directory and for shards of apps. An old view may miss a group or show
  /// its predecessor, so call catch_up() before you give up a message.
  [[nodiscard]] virtual std::optional<message_receiver> find_receiver(
      const std::string& /*name*/) const {
    return std::nullopt;
  }

  // ---- quotas -----------------------------------------------------------------------------------

  /// The `limits` and `own` of a kind's group.
  [[nodiscard]] virtual quota_status quota_of(raft::group_id /*group*/) const { return {}; }
  /// Changes whenever a result of quota_of() may have, and takes no lock. The group actors that are
  /// concerned also get `due`.
  [[nodiscard]] virtual std::uint64_t quota_revision() const { return 0; }
};

}  // namespace troupe::groups
