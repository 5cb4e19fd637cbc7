// owner_copy: this node's copy of another owner's instances, its position, and when it was last
// confirmed. The caller supplies the time. Independent of links and of which instances are visible.
//
// Changes arrive in revision order, so one number is the position, and they may come from the owner
// or from any node that is far enough. Only a full sync must be finished by the node that started
// it.
#pragma once

#include <cstdint>
#include <deque>

#include "nacos/naming/copies/copy_messages.hpp"
#include "nacos/naming/copies/owner_records.hpp"

namespace troupe::naming {

class owner_copy {
 public:
  /// A count mismatch triggers a full sync at most this often, which bounds its cost whatever the
  /// cause.
  static constexpr std::uint64_t full_sync_pause_ms = 30'000;

  explicit owner_copy(instance_owner whose, std::uint64_t now_ms)
      : owner_(whose), confirmed_ms_(now_ms) {}

  [[nodiscard]] instance_owner owner() const { return owner_; }
  /// The position to send in a request to `node`.
  [[nodiscard]] copy_position position_for(raft::node_id node) const;
  /// True if it holds the owner's complete state at some revision, so peers may fetch it here.
  [[nodiscard]] bool is_whole() const { return was_whole_ && !in_full_; }
  [[nodiscard]] std::uint64_t revision() const { return revision_; }

  /// Applies an update from `source` and adds the changed names to `changed`.
  void take(raft::node_id source, const owner_update& update, std::uint64_t now_ms,
            std::deque<instance_name>& changed);

  /// When the owner was last known to have exactly these instances.
  [[nodiscard]] std::uint64_t confirmed_ms() const { return confirmed_ms_; }

  owner_records records;
  bool is_leaving = false;
  bool is_over = false;  ///< expired, and being removed in batches

 private:
  void begin_full(raft::node_id source);
  void finish_full(const owner_update& update, std::deque<instance_name>& changed);
  void check_count(const owner_update& update, std::uint64_t now_ms);

  instance_owner owner_;
  std::uint64_t revision_ = 0;
  std::uint64_t confirmed_ms_;
  bool was_whole_ = false;
  bool in_full_ = false;
  raft::node_id source_;  ///< of the full sync
  std::uint64_t full_syncs_ = 0;
  std::uint64_t asked_again_ms_ = 0;
  bool has_asked_again_ = false;
};

}  // namespace troupe::naming
