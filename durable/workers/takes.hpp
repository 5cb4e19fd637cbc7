// takes: the messages between the node to which a worker is connected and the nodes that have turns
// for it, and their bytes (docs/internals/durable.md#takes). Independent of what either does with
// them.
#pragma once

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <vector>

#include "durable/turns.hpp"

namespace troupe::durable {

inline constexpr std::size_t workers_max = 1024;  ///< of one app
inline constexpr std::size_t worker_name_bytes_max = 128;
inline constexpr std::size_t finished_turns_max = 4096;  ///< in one exchange
inline constexpr std::size_t running_turns_max = 16'384;
inline constexpr std::uint64_t handler_timeout_ms_default = 30'000;
/// How long a dispatcher holds a take.
inline constexpr std::uint64_t take_wait_ms = 1'000;

/// Of the turns that one worker has, as they are stored. They take several times that in memory.
inline constexpr std::size_t held_bytes_default = std::size_t{16} << 20U;
inline constexpr std::size_t blocked_place_bytes_max = 256;
inline constexpr std::size_t checked_types_bytes_max = 1024;
inline constexpr std::size_t served_types_bytes_max = 2048;

/// A worker with workflows must be able to replay the runs of this feature level.
inline constexpr std::uint32_t oldest_sdk_level = 7;
/// The error for one that cannot.
[[nodiscard]] error sdk_is_too_old();

struct type_timeout {
  std::string type{};
  std::uint64_t timeout_ms = 0;
};

/// Of the first with this type; otherwise the default.
std::uint64_t timeout_in(const std::vector<type_timeout>& timeouts, std::string_view type);

/// The names in a list with commas. The result points into it.
std::vector<std::string_view> types_in(std::string_view list);

struct query_result {
  std::uint64_t lease = 0;
  item_result result{};
};

/// What a worker reports while its event loop does not run.
struct blocked_loop {
  std::uint64_t ms = 0;     ///< 0 if it runs
  std::uint64_t lease = 0;  ///< of the turn that blocks it, if that is known
  std::string place{};      ///< such as "shop.py:12 in pay"
};

struct take_request {
  std::string worker{};
  std::uint32_t version = 0;
  std::uint64_t schema_hash = 0;
  /// If not 0, the request waits for turns, and replaces the worker's earlier one.
  std::uint32_t capacity = 0;
  std::vector<type_timeout> timeouts{};
  std::vector<std::uint64_t> running{};   ///< leases
  std::vector<std::uint64_t> returned{};  ///< leases that end without a result, and are no loss
  std::vector<query_result> results{};
  std::uint64_t alone = 0;           ///< the lease that now runs alone on the worker
  bool is_gone = false;              ///< ends the worker's request that waits, and its presence
  std::uint64_t node = 0;            ///< to which the worker is connected
  std::uint64_t held_bytes_max = 0;  ///< 0: held_bytes_default
  blocked_loop blocked{};
  bool is_superseded = false;  ///< it has been told so, and asks only for runs from now on
  bool has_live_runs = false;
  bool keeps_runs = false;     ///< it takes the runs of its version, even if that is not active
  bool only_own_runs = false;  ///< `capacity` only makes it wait
  /// The workflows whose starts and signals it checks, between commas, or "*".
  /// It counts only with a `capacity`.
  std::string checked_types{};
  /// The only types whose work it takes, between commas. Empty for all.
  std::string served_types{};
  /// Its SDK can replay the runs up to this level. 0 if it does not say.
  std::uint32_t sdk_level = 0;
};

struct take_reply {
  std::vector<turn> turns{};
  std::vector<std::uint64_t> cancelled{};  ///< of the running leases
  // About the shards that the node leads.
  /// The highest active one; if the app is pinned, at most the worker's. 0 without shards.
  std::uint32_t newest_version = 0;
  bool is_behind = false;     ///< the worker's version is to become active in one
  bool has_conflict = false;  ///< one has the worker's version with another schema
  std::uint32_t shards = 0;
  std::uint32_t active_version = 0;
};

/// A worker as one node sees it.
struct worker_report {
  std::string name{};
  std::uint32_t version = 0;
  std::uint64_t running_turns = 0;
  std::uint64_t node = 0;  ///< to which it is connected
  std::uint64_t schema_hash = 0;
  std::string problem{};  ///< why it gets no turns
};

/// The only worker_report::problem that is no fault.
inline constexpr std::string_view superseded_problem =
    "it was superseded, and stops when its turns have ended";

/// A turn or query that a worker has.
struct running_turn {
  actor_address actor{};
  std::string name{};  ///< of its first item's handler
  std::string worker{};
  std::uint32_t attempt = 1;
  std::uint64_t age_ms = 0;
};

inline constexpr std::size_t reported_turns_max = 100;

/// A shard as its leader sees it.
struct shard_turns {
  std::uint32_t shard = 0;
  std::uint64_t workers = 0;  ///< that have the shard's schema, and no problem
  /// That have work and no turn, as far as the leader knows them.
  std::uint64_t waiting_actors = 0;
  /// The longest wait of one of them, or of an item whose first attempt has recently begun.
  std::uint64_t waiting_ms = 0;
  std::uint64_t running_turns = 0;
  std::uint64_t retrying_actors = 0;  ///< that wait for the end of a retry's pause
  std::uint64_t retried_ms = 0;       ///< the longest time since an item's first retry
  actor_address retried{};            ///< that item's actor
  std::uint32_t version = 0;          ///< the active one
  std::uint32_t pinned = 0;
  std::uint64_t unserved_ms = 0;  ///< for how long `workers` has been 0
  std::uint64_t held_actors = 0;  ///< with work that the active version cannot run
  held_work held{};               ///< one of them
  std::string retry_error{};      ///< if `retried` is a live run: its step, attempt and error
};

/// The actors or runs of one type, in the shards that one node leads.
struct type_work {
  std::uint64_t waiting = 0;     ///< for a worker
  std::uint64_t waiting_ms = 0;  ///< the longest of those waits
  std::uint64_t running = 0;
  std::uint64_t workers = 0;      ///< of the active version that serve the type
  std::uint64_t unserved_ms = 0;  ///< for how long `workers` has been 0

  void add_waiting(std::uint64_t waited_ms) {
    ++waiting;
    waiting_ms = std::max(waiting_ms, waited_ms);
  }
};
using work_by_type = std::map<std::string, type_work>;

struct turns_report {
  std::vector<worker_report> workers{};  ///< by name
  std::vector<shard_turns> shards{};     ///< those whose leader has responded
  std::uint64_t running_turns = 0;       ///< with queries, unlike those of the shards
  std::vector<running_turn> running{};   ///< the oldest first, up to reported_turns_max
  // Since the node started.
  std::uint64_t finished_turns = 0;
  std::uint64_t finished_ms = 0;  ///< the sum of their ages
  std::uint64_t lost_turns = 0;
  std::uint64_t timed_out_turns = 0;
  work_by_type types{};  ///< never encoded
  /// Of an app with tenants: those with work, of which `shards` has only the total. Never encoded.
  std::map<std::string, shard_turns, std::less<>> tenants{};
};

/// The total has the lowest version, and the longest of each time.
void add_turns(shard_turns& total, const shard_turns& one);
/// Adds the report of another node. With `has_tenants`, each has at most one shard, its total.
void add_report(turns_report& total, const turns_report& one, bool has_tenants = false);

/// For take_request, take_reply and turns_report. Decoding accepts any bytes. Error:
/// invalid_argument.
template <class Message>
std::string encode_take(const Message& message);
template <class Message>
raft::expected<Message, error> decode_take(std::string_view bytes);

}  // namespace troupe::durable
