// node: one process with its disks, and its member of each group. Data only; world.hpp says what is
// done with it.
#pragma once

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cluster/placement/replica_rule.hpp"
#include "persistence/log_time.hpp"
#include "raft/core.hpp"
#include "tests/simulation/storage.hpp"
#include "tests/simulation/timeline.hpp"

namespace troupe::simulation {

/// A client's request on its way, at a node, or its answer on the way back.
struct request {
  enum class outcome : std::uint8_t { unknown, done, surely_failed };
  std::uint32_t client = 0;
  std::uint32_t operation = 0;  ///< of the client, counted
  std::uint32_t attempt = 0;
  command asked;
  reply answer;
  outcome result = outcome::unknown;
  raft::node_id leader;  ///< a refusal's hint
  bool is_told = false;  ///< its client was answered while the request still stands in a queue
};

struct queued_proposal {
  std::uint32_t request;
  raft::term expected;  ///< the term in which the member led when it took the request
};

struct pending_proposal {
  raft::log_index index;
  raft::term term;
  std::uint32_t request;
};

struct asked_read {
  raft::read_id id;
  std::uint32_t request;
  std::uint64_t asked_at;
  raft::term leads_in;  ///< the member led and had committed in this term; none: it did not
};

struct waiting_read {
  raft::log_index index;
  std::uint32_t request;
};

struct member {
  member(std::uint32_t of_node, std::uint32_t of_group, const raft::snapshot_point& begins)
      : node(of_node), group(of_group), log(begins), state(begins) {}

  std::uint32_t node;
  std::uint32_t group;

  // ---- disks ------------------------------------------------------------------------------
  log_image log;
  state_store state;
  std::vector<staged_snapshot> staged;
  std::optional<placement::tombstone> tombstone;
  /// The last entry that it may have acknowledged before its disks were restored or the replica was
  /// deleted. Kept until its log is that long again.
  raft::log_index held_once;
  raft::term entered_once;  ///< its term before its disks were restored
  raft::log_origin origin = raft::log_origin::own;  ///< what its node finds when it starts

  // ---- process ----------------------------------------------------------------------------
  std::optional<raft::core> core;
  std::uint32_t owed_ticks = 0;
  std::optional<raft::write_sequence> unheard;  ///< durable, and the core was not told yet
  bool is_act_due = false;
  bool is_drain_due = false;
  persistence::leader_clock stamps;
  std::vector<queued_proposal> queued;
  std::deque<pending_proposal> pending;  ///< indexes rise
  std::deque<raft::entry_ptr> unapplied;
  bool is_applying = false;
  std::optional<raft::snapshot_point> installing;
  std::vector<asked_read> reads_asked;
  std::vector<waiting_read> reads_ready;
  raft::read_id newest_read;  ///< asked in this event
  std::deque<raft::fetch> fetches;

  // ---- what was seen of the core ----------------------------------------------------------
  raft::soft_state seen;
  raft::log_index seen_commit;
  /// Peers that asked what is committed since the last tick at which its timers ran.
  std::vector<raft::node_id> restarted_peers;
  raft::log_index issued_last;  ///< last entry of any write
  raft::term appending_term;    ///< it led in this term when it last took an output
  /// Configurations in force and before it, as the log brought them.
  std::vector<std::pair<raft::log_index, raft::configuration>> configurations;
};

/// One job for the log writer: a core's write, or a compaction.
struct log_job {
  std::uint32_t group = 0;
  raft::write write;
  raft::log_index compact_to;
};

/// What a node's disks held at some time, by group.
struct disk_copy {
  std::vector<log_image> logs;
  std::vector<replicated_state> states;
};

struct node {
  std::uint32_t index = 0;
  raft::node_id id;
  std::uint64_t disk_mark = 0;  ///< tells these disks from any others under the same id
  bool is_up = false;
  bool is_paused = false;
  bool is_wiped = false;  ///< its disks are gone for ever; they stay here for the checks
  std::uint32_t life = 0;
  std::uint32_t tick_interval = tick_units_default;
  std::uint64_t paused_at = 0;
  std::uint64_t clock_seed = 0;  ///< of its wrong times of day; 0: it has the right one
  std::vector<event> backlog;
  std::vector<std::unique_ptr<member>> members;  ///< by group
  std::optional<disk_copy> copy;
  bool gets_copy_back = false;  ///< before it starts

  // ---- log writer -------------------------------------------------------------------------
  std::deque<log_job> queued;
  std::vector<log_job> writing;
  std::deque<log_job> durable;  ///< not yet noticed
  bool is_write_due = false;
  bool fails_next_sync = false;
  std::uint64_t writing_since = 0;
  std::uint64_t slow_until = 0;
  std::uint64_t full_until = 0;

  // ---- links out --------------------------------------------------------------------------
  struct link {
    std::string body;
    std::uint64_t last_arrival = 0;
    std::uint32_t cuts = 0;  ///< nothing passes while not 0
  };
  std::vector<link> links;          ///< by node
  std::vector<std::uint32_t> used;  ///< links with a body
  /// As reported to its cores. Frames to these nodes are dropped without a further report.
  std::vector<raft::node_id> disconnected;

  [[nodiscard]] bool is_disconnected_from(raft::node_id peer) const {
    return std::ranges::find(disconnected, peer) != disconnected.end();
  }

  static constexpr std::uint32_t tick_units_default = 100;
};

}  // namespace troupe::simulation
