// compared_replica: one replica's part in comparing whole states. Time is an input, and a host does
// the I/O. Independent of threads and of other groups.
//
// In a round, the replica pins its state at one index, hashes it in slices, and polls the other
// members for their hashes at that index. A round first tries the last applied entry, so an idle
// group writes nothing and stays quiesced. If another member has passed that entry, the replica
// proposes a `compare` entry, at which every member begins a round. A later `compare` entry
// replaces the state that is being read, so all members end up at the same one.
//
// Pinning copies nothing, and applying goes on. The slices bypass the block cache, and let small
// groups take turns with a large one. A member polls the others for as long as one is reading, so
// no timeout limits the size of a state. A replica that replays an older comparison finds no hash
// to compare with, and stops reading.
#pragma once

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "codec/backup_format.hpp"
#include "codec/state_hash.hpp"
#include "groups/replicas/content_verdict.hpp"
#include "persistence/state_store.hpp"

namespace troupe::groups {

using comparison_result = raft::expected<collected_hashes, error>;
using comparison_done = std::function<void(comparison_result)>;
using hash_replies = std::map<raft::node_id, codec::hash_reply>;

struct pinned_replica {
  std::uint64_t start = 0;  ///< replica_facts::start, from before the state was pinned
  persistence::pinned_state state;
};

class compared_replica {
 public:
  /// How long a round waits for a member that is behind. That member later compares itself with the
  /// hashes that the others have kept.
  static constexpr std::chrono::seconds lag_timeout{10};
  static constexpr std::size_t hashes_kept = 16;
  /// How long a round waits for its own `compare` entry to be applied here.
  static constexpr std::chrono::seconds entry_timeout{60};
  static constexpr std::size_t slice_bytes = 1U << 20U;
  static constexpr std::size_t callers_max = 64;

  /// Callbacks run once, later, on the replica's thread, and only if it still exists.
  struct host {
    raft::node_id self;
    std::function<std::optional<pinned_replica>()> pin;
    /// Asks all other members. One that does not respond is left out.
    std::function<void(raft::log_index, std::function<void(hash_replies)>)> poll;
    std::function<void(completion)> propose;  ///< a `compare` entry
  };

  compared_replica(group_entry_ptr entry, host io) : entry_(std::move(entry)), io_(std::move(io)) {}

  /// The periodic check. Does nothing during a round.
  void check(clock::time_point now);
  /// As check(), but polls with the latest hash if there is one. It reads again only if a member
  /// has passed that index without a hash.
  void recheck(clock::time_point now);
  /// Compares at a new entry, after the round in progress, which callers thus cannot starve.
  void compare(comparison_done done);
  /// The replica has applied a `compare` entry.
  void reached(pinned_replica pinned, clock::time_point now);
  /// reached() must have been called for all `compare` entries before `applied`.
  codec::hash_reply respond(raft::log_index index, raft::log_index applied, clock::time_point now);
  /// Reads at most one slice. Call it after every input, and at the time that it returns.
  clock::time_point advance(clock::time_point now);

  [[nodiscard]] const group_entry_ptr& entry() const { return entry_; }
  /// Whether it is reading for check().
  [[nodiscard]] bool is_checking() const {
    return round_ && round_->is_check && round_->own && round_->own->records;
  }

 private:
  /// The work at one index.
  struct reading {
    persistence::applied_point point;
    std::shared_ptr<const persistence::state_view> records;  ///< null once all are read
    bool is_at_compare_entry = false;
    clock::time_point begun_at{};
    std::string next_key{};
    codec::content_sum sum{};
    clock::time_point poll_at{};            ///< max() during a poll
    std::optional<hash_replies> replies{};  ///< of a poll that has just ended
  };
  struct round {
    bool is_check = false;
    std::vector<comparison_done> callers{};
    /// A lagging replica reaches older entries first, which say nothing about the callers' present.
    raft::log_index index_min{};
    clock::time_point entry_deadline{};
    std::shared_ptr<reading> own{};  ///< null while it waits for its entry
  };

  /// Forgets what belongs to a state that may have been replaced. False unless it applies entries.
  bool refresh();
  void begin_reading(pinned_replica pinned, bool is_at_compare_entry, clock::time_point now);
  void propose(clock::time_point now);
  void read_slice();
  void evaluate(const hash_replies& replies, clock::time_point now);
  void finish(const comparison_result& outcome);
  void fail(error_code code, const std::string& why);
  [[nodiscard]] bool awaits_entry() const;

  group_entry_ptr entry_;
  host io_;
  std::uint64_t start_ = 0;
  std::vector<group_content> hashes_;  ///< of that start, oldest first
  raft::log_index same_at_;            ///< see weigh()
  std::shared_ptr<round> round_;       ///< callbacks hold weak pointers, which expire with it
  std::vector<comparison_done> next_callers_;
};

}  // namespace troupe::groups
