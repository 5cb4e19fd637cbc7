// node_parts: the per-node objects that all actors share and that outlive their restarts: settings,
// tables and stores. Does not depend on any actor.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/disk_room.hpp"
#include "actors/fatal.hpp"
#include "actors/links/peer_links.hpp"
#include "groups/group_placement.hpp"
#include "groups/peers/peer_table.hpp"
#include "groups/tables/link_events.hpp"
#include "groups/tables/local_groups.hpp"
#include "groups/tables/node_figures.hpp"
#include "groups/tables/node_history.hpp"
#include "groups/tables/role_list.hpp"
#include "groups/tables/size_counter.hpp"
#include "persistence/log_store.hpp"
#include "persistence/state_store.hpp"
#include "raft/core.hpp"

namespace troupe::groups {

class node_clock;
class batch_limiter;
class tenant_pace;
struct channel_carrier;

/// What does not change while a node runs.
struct node_facts {
  raft::node_id self;
  std::string cluster;
  std::vector<raft::node_id> listed;  ///< the ids of --members; empty with --join
  bool begin_incomplete = false;
  std::chrono::milliseconds tick{20};
  std::uint32_t election_timeout_ticks = 50;
  std::uint32_t heartbeat_ticks = 5;
  raft::core_options core;  ///< limits; the fields below take precedence
  std::uint8_t election_priority = 4;
  std::uint32_t quiesce_after_ticks = 0;
  raft::read_policy reads = raft::read_policy::quorum;
  /// A disk whose current write takes longer counts as stalled; 0: never.
  std::chrono::milliseconds disk_stall_max{0};
  std::uint64_t birth = 0;  ///< storage ID of the data directory
  std::uint64_t seed = 1;   ///< differs between nodes and starts, so that timeouts do too
  std::uint32_t requests_max = 65536;  ///< pending requests per group; beyond: overloaded
  std::uint64_t request_bytes_max = 256U << 20U;  ///< their total size
  /// A group's log is compacted beyond either limit; see groups/member/log_compaction.cpp.
  std::uint64_t log_entries_max = 200'000;
  std::uint64_t log_bytes_max = 256U << 20U;
  std::uint64_t log_entries_kept = 10'000;
  std::uint64_t snapshot_bytes_per_second = 64U << 20U;
  codec::group_level level_max = codec::newest_group_level;    ///< highest level to enable
  std::uint64_t node_log_bytes_max = std::uint64_t{4} << 30U;  ///< of all groups together
  std::string zone;
  std::uint32_t weight = 1;

  std::shared_ptr<peer_table> nodes;

  [[nodiscard]] std::string address_of(raft::node_id n) const { return nodes->address_of(n); }
  [[nodiscard]] std::chrono::milliseconds heartbeat() const { return heartbeat_ticks * tick; }
  [[nodiscard]] std::chrono::milliseconds election_timeout() const {
    return election_timeout_ticks * tick;
  }
};

struct node_parts {
  std::shared_ptr<const node_facts> facts;
  std::shared_ptr<local_groups> groups = std::make_shared<local_groups>();
  std::shared_ptr<actors::peer_links> links = std::make_shared<actors::peer_links>();
  std::shared_ptr<link_events> link_changes = std::make_shared<link_events>();
  std::shared_ptr<node_history> history = std::make_shared<node_history>();
  /// Like wake_now(), but may wait until the node has time for it; see replica_waker.
  std::function<void(const group_entry_ptr&)> wake_in_turn = [](const auto& e) { wake_now(*e); };
  /// None while it starts.
  std::shared_ptr<actors::published<cluster_keeper_actor>> keeper =
      std::make_shared<actors::published<cluster_keeper_actor>>();
  /// For the backend. None while the registry starts.
  std::shared_ptr<actors::published<forwarder_actor>> router =
      std::make_shared<actors::published<forwarder_actor>>();
  std::shared_ptr<batch_limiter> turns;  ///< null: no group waits for a turn
  std::shared_ptr<tenant_pace> pace;     ///< null: no group is slowed down
  std::shared_ptr<node_clock> time;  ///< null only in tests without timed groups
  std::shared_ptr<role_list> roles = std::make_shared<role_list>();
  std::shared_ptr<node_figures> figures = std::make_shared<node_figures>();
  std::shared_ptr<actors::disk_room> room = std::make_shared<actors::disk_room>();
  std::shared_ptr<size_counter> sizes = std::make_shared<size_counter>();
  std::shared_ptr<actors::apply_monitors> monitors = std::make_shared<actors::apply_monitors>();
  std::shared_ptr<persistence::log_store> log;
  std::shared_ptr<persistence::state_store> states;
  actors::fatal_handler fatal;
  std::shared_ptr<group_placement> placement;  ///< null: every group is on every node
  /// Null only in tests without a directory. It needs `placement`.
  std::shared_ptr<channel_carrier> carrier;
};

}  // namespace troupe::groups
