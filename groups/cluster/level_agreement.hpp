// level_agreement: when the leader of a group proposes a higher level. Pure: it is told what the
// group has agreed on, what all nodes know, and the time. Knows nothing of links or of the core.
//
// The entry that says so must reach nobody who cannot read it, so all nodes of the cluster have to
// be there, members of this group or not: any of them may become one.
#pragma once

#include <chrono>
#include <optional>

#include "codec/group_level.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

class level_agreement {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  /// The group is at this level.
  void agreed(codec::group_level level) { agreed_ = std::max(agreed_, level); }
  [[nodiscard]] codec::group_level level() const { return agreed_; }

  /// Somebody came or went, or this member leads: the next look need not wait.
  void look_soon() { next_look_ = time_point::min(); }

  /// What to propose as the leader of `term`, if anything. `common()` is the highest level that all
  /// nodes know; it is asked for at most once a second.
  template <class Common>
  std::optional<codec::group_level> wanted(raft::term term, time_point now, Common&& common) {
    if (agreed_ == codec::newest_group_level || term == proposed_in_ || now < next_look_) {
      return std::nullopt;
    }
    next_look_ = now + std::chrono::seconds(1);
    const codec::group_level all = common();
    return all > agreed_ ? std::optional(all) : std::nullopt;
  }
  /// The entry is in the log. Whoever leads next decides anew.
  void proposed(raft::term term) { proposed_in_ = term; }

 private:
  codec::group_level agreed_ = codec::group_level::first;
  raft::term proposed_in_;
  time_point next_look_ = time_point::min();
};

}  // namespace troupe::groups
