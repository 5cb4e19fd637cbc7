// shard_write: what the parts of a shard share while one entry is applied.
#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "codec/feature.hpp"
#include "durable/ownership.hpp"
#include "durable/shard/storage/commit_summary.hpp"
#include "durable/shard/storage/limits.hpp"
#include "durable/shard/storage/rows.hpp"
#include "durable/shard/storage/shard_mode.hpp"

namespace troupe::durable {

/// For the type of work that was valid when it was sent; see types/removed_types.hpp.
[[nodiscard]] inline bool is_removed_type(const shard_mode& mode, const schema& active,
                                          std::string_view type) {
  return mode.has_workers && mode.supports(codec::feature::type_removal) &&
         !active.actors.contains(type);
}

class decoded_actors;
class table_history;
class unrecorded_row_types;

/// Returns `next_id` and advances it, so that no two shards issue the same ID; see shard_of_id().
inline std::uint64_t take_id(std::uint64_t& next_id, const shard_place& place) {
  return std::exchange(next_id, next_id + place.count);
}

/// A backlog row that the entry has read; see backlogs.hpp.
struct loaded_backlog {
  backlog row{};
  bool is_stored = false;
  bool is_changed = false;
};

/// What one entry adds to the commit_summary, besides its handlers.
struct entry_summary {
  bool is_reloaded = false;
  std::uint64_t dead_letters_added = 0;
  std::uint64_t dead_letters_dropped = 0;
  std::vector<backlog> paused{};
  turn_summary turns{};
  std::vector<ended_run> ended_runs{};
};

struct shard_write {
  state_batch& batch;
  const shard_limits& limits;
  shard_record record;      ///< written once, at the end of the entry
  entry_summary summary{};  ///< discarded if the entry is rejected
  /// Of the whole batch; null where no handler runs. The shard removes those of a rejected entry.
  std::vector<handler_report>* reports = nullptr;
  // Also written at the end.
  std::map<actor_address, loaded_backlog> backlogs{};
  /// The bytes that other shards' actors have added to this shard's inboxes, less those that left.
  std::map<actor_address, std::int64_t> remote_charges{};
  unrecorded_row_types* unrecorded = nullptr;  ///< this replica's; not part of the state
  decoded_actors* decoded = nullptr;           ///< likewise
  std::uint64_t (*handler_clock)() = nullptr;  ///< only for handler_report::elapsed_ms
  shard_mode mode{};
  std::string_view entry_id{};       ///< see run_scope
  const schema* earlier = nullptr;   ///< likewise
  const schema* active = nullptr;    ///< null in the key-value store
  const schema* program = nullptr;   ///< this node's, which may be ahead of `active`
  table_history* history = nullptr;  ///< this replica's
  std::string_view tenant{};         ///< empty unless the app has a group for each

  [[nodiscard]] bool supports(codec::feature wanted) const { return mode.supports(wanted); }
  [[nodiscard]] std::uint64_t now_ms() const { return record.status.now_ms; }
  [[nodiscard]] std::uint32_t shard_of(const actor_address& actor) const {
    if (active == nullptr) return 0;
    // Its work fails wherever it is, and its shard separator is no longer known.
    if (is_removed_type(mode, *active, actor.type)) return record.status.place.index;
    return durable::shard_of(*active, actor, record.status.place.count);
  }
  /// Whether its work goes to another group; see queues/tenant_mail.hpp.
  [[nodiscard]] bool is_foreign(const actor_address& actor) const {
    if (tenant.empty()) return false;
    // Each tenant has its own limits, which are the only type without a separator.
    return !separator_of(*active, actor.type).empty() && tenant_of(*active, actor) != tenant;
  }
  /// Whether shard_of() may be wrong for this type until a newer schema is stored. Nothing that
  /// names the type may be stored before.
  [[nodiscard]] bool awaits_type(std::string_view type) const {
    if (type.empty() || active->actors.contains(type)) return false;
    // A type that has been removed keeps its row of options.
    if (is_removed_type(mode, *active, type)) {
      return !batch.get(row_key(row_kind::type_options).append(type));
    }
    return mode.has_workers ? mode.supports(codec::feature::shard_separators)
                            : !separator_of(*program, type).empty();
  }
  std::uint64_t take_id() { return durable::take_id(record.status.next_id, record.status.place); }
};

/// Rejects an entry or a query.
/// A shard knows nothing of its node's load, so its `overloaded` is always about the app.
inline reply failed_reply(error_code code, std::string message, error_reason reason = {}) {
  auto rejected = reply::refused(std::move(message));
  rejected.code = code;
  const bool is_busy = code == error_code::overloaded && reason == error_reason::unspecified;
  rejected.reason = is_busy ? error_reason::app_busy : reason;
  return rejected;
}

inline reply failed_reply(error failure) {
  return failed_reply(failure.code, std::move(failure.message), failure.reason);
}

inline void add_to(queue_size& queue, std::uint64_t bytes) {
  ++queue.count;
  queue.bytes += bytes;
}

inline void remove_from(queue_size& queue, std::uint64_t bytes) {
  --queue.count;
  queue.bytes -= bytes;
}

}  // namespace troupe::durable
