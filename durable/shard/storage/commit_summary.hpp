// commit_summary: what a shard reports after each commit, for its driver, waiting polls, metrics
// and the log. Nothing in it is replicated.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "durable/protocol.hpp"
#include "durable/run_turns.hpp"
#include "raft/bytes.hpp"

namespace troupe::durable {

struct schema;

struct handler_report {
  enum class result : std::uint8_t { returned, rejected, failed };

  actor_address actor{};
  std::string name{};  ///< of the handler; always part of the app, so it can be a metric label
  /// What it handled; nullopt for a client's call.
  std::optional<work_kind> kind{};
  result how = result::returned;
  bool has_changed = false;    ///< the actor's revision changed: wake its polls
  std::uint64_t delay_ms = 0;  ///< since the timer was due or the message was sent
  std::string exception{};     ///< if it failed
  std::string trace{};         ///< the link of what it handled; see trace_link.hpp
  std::uint64_t span = 0;      ///< its own, if it has a link
  std::string warning{};       ///< a likely mistake in a handler that returned
  /// From context::log(), also if the handler failed. Bounded, and without control characters.
  std::vector<std::string> log{};
  std::uint64_t elapsed_ms = 0;  ///< on this machine; 0 without shard::set_handler_clock()
  bool is_quiet = false;         ///< it published no event, so only polls of the revision wake
};

/// A workflow's run has completed or failed.
struct ended_run {
  std::string type{};
  std::string phase{};
};

/// A worker's turn has committed or was stale, or items have left the inbox without one.
struct ended_turn {
  actor_address actor{};
  std::uint64_t lease = 0;  ///< from the turn_done_command, if there was one
  std::uint64_t next = 0;   ///< the number of the inbox's first item now
  bool has_more = false;    ///< the actor can have another turn
  std::optional<std::uint64_t> retry_ms{};
};

struct finished_call {
  std::string key{};    ///< call_reply::pending_key
  raft::bytes reply{};  ///< an encoded call_reply
};

/// Only in a worker app.
struct turn_summary {
  std::vector<ended_turn> ended{};
  std::vector<actor_address> woken{};  ///< they have work for a turn
  std::vector<finished_call> calls{};
  std::vector<run_change> runs{};
};

/// Which workers get a shard's turns.
struct served_version {
  std::uint32_t active = 0;
  std::uint64_t schema_hash = 0;  ///< of the active version
  std::uint32_t newest = 0;       ///< higher after an operator has gone back
  bool has_live_runs = false;     ///< in the newest
  std::shared_ptr<const schema> described{};  ///< the one with `schema_hash`

  friend bool operator==(const served_version& one, const served_version& other) {
    return one.active == other.active && one.schema_hash == other.schema_hash &&
           one.newest == other.newest && one.has_live_runs == other.has_live_runs;
  }
};

struct commit_summary {
  shard_status status{};
  /// The state was loaded or replaced, or the app was started, so any actor may have changed.
  bool is_reloaded = false;
  std::vector<handler_report> handlers{};  ///< in order; also when a node replays its log
  std::uint64_t dead_letters_added = 0;
  std::uint64_t dead_letters_dropped = 0;
  std::vector<backlog> paused{};  ///< the actors that the shard itself has paused
  served_version version{};
  turn_summary turns{};
  std::vector<ended_run> ended_runs{};
};

}  // namespace troupe::durable
