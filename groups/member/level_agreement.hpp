// level_agreement: decides when a group's leader proposes a higher feature level. Pure: its inputs
// are the group's level, the level that all nodes support, and the time. Independent of links and
// of the core.
//
// A level entry must not reach a node that cannot read it. Every admitted node reads the floor,
// codec::oldest_live_level. For a higher level all nodes of the cluster must be connected, members
// of this group or not: any of them may become one.
#pragma once

#include <chrono>
#include <optional>
#include <utility>

#include "codec/group_level.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

class level_agreement {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  /// The group is at this level.
  void agreed(codec::group_level level) {
    if (level <= agreed_) return;
    agreed_ = level;
    // The same leader may have to raise the level again, when the last older node is upgraded.
    // A level below the floor is not its own entry, but one of an old log that is being replayed.
    if (level >= codec::oldest_live_level) proposed_in_ = {};
  }
  [[nodiscard]] codec::group_level level() const { return agreed_; }
  /// Whether an entry that the leader of `term` appends now is applied at the floor or above.
  [[nodiscard]] bool has_floor(raft::term term) const {
    return agreed_ >= codec::oldest_live_level || term == proposed_in_;
  }

  /// A node connected or disconnected, or this replica became leader: check again at once.
  void look_soon() { next_look_ = time_point::min(); }

  /// The level to propose as the leader of `term`, if any. `common()` returns the highest level
  /// that all nodes support; it is called at once in a new term, and then at most once a second.
  template <class Common>
  std::optional<codec::group_level> wanted(raft::term term, time_point now, Common&& common) {
    if (agreed_ == codec::newest_group_level || term == proposed_in_) return std::nullopt;
    if (std::exchange(looked_in_, term) == term && now < next_look_) return std::nullopt;
    next_look_ = now + std::chrono::seconds(1);
    const codec::group_level all = common();
    return all > agreed_ ? std::optional(all) : std::nullopt;
  }
  /// The entry is in the log. The next leader decides again.
  void proposed(raft::term term) { proposed_in_ = term; }

 private:
  codec::group_level agreed_ = codec::group_level::level_0;
  raft::term proposed_in_;
  raft::term looked_in_;
  time_point next_look_ = time_point::min();
};

}  // namespace troupe::groups
