// group_channels: a replica's part in the messages between groups. On the leader it checks channel
// commands before the log, and runs the sender once the group has something to send. It sets no
// timer of its own, so an idle group stays quiescent. Independent of how the commands are applied.
//
// A message passes the receiver's pace, quota and disk check like any write. It passes like an
// expiry if it is a return, has no content, or comes from a closing group. Otherwise a full tenant
// would get no refund, and could prevent the removal of another. The other commands pass too,
// because a full group must be able to empty its queues.
//
// A fixed group's ID is the hash of its name, so one that is removed and added again is the same
// tenant. Its log begins with a leap, so that receivers do not take its numbers for old ones.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "actors/fsm_caller.hpp"
#include "groups/member/cluster_agreement.hpp"
#include "groups/member/group_time.hpp"
#include "groups/member/replica_parts.hpp"

namespace troupe::groups {

class running_sender;

class group_channels {
 public:
  group_channels(replica_parts& replica, const cluster_agreement& agreement, group_time& time)
      : replica_(replica), agreement_(agreement), time_(time) {}

  /// Lets the FSM caller serve channel queries.
  void connect(actors::fsm_caller_options& caller) const;
  /// The replica has loaded its state.
  void started(clock::time_point now);
  void applied(const actors::applied& batch, clock::time_point now);
  void elected();
  /// The replica no longer leads.
  void forget() { sender_.reset(); }

  // ---- before the log ---------------------------------------------------------------------------

  /// Whether the entries that the leader appends now name their caller.
  [[nodiscard]] bool records_callers() const;
  /// Call it before appending anything that the processor may get. If the directory has removed a
  /// group meanwhile, it appends that first, so that a message for the next group of that name is
  /// known to be newer. False if the core has rejected that: nothing else may be appended then.
  [[nodiscard]] bool note_removals();
  /// For requests with channel commands. Fails and removes those that the group does not take, and
  /// moves those that must wait to `declined`. Returns the log entries of the rest.
  [[nodiscard]] std::vector<raft::bytes> admit(std::vector<propose_request>& batch,
                                               std::vector<propose_request>& declined,
                                               clock::time_point now);

  [[nodiscard]] channel_status status(clock::time_point now) const;

 private:
  [[nodiscard]] bool is_enabled() const;
  [[nodiscard]] error objection_to(const propose_request& r, clock::time_point now) const;
  [[nodiscard]] std::optional<std::uint64_t> time_for(const propose_request& r);
  [[nodiscard]] bool leap_past_predecessor();
  void start_sender(const codec::channel_summary& summary);

  replica_parts& replica_;
  const cluster_agreement& agreement_;
  group_time& time_;
  const bool has_channels_ = replica_.spec.has_channels() && replica_.node.carrier != nullptr;

  std::shared_ptr<running_sender> sender_;  ///< null in most groups
  raft::term noted_in_;                     ///< the term in which `noted_removal_` was appended
  std::uint64_t noted_removal_ = 0;

  raft::term leap_checked_in_;  ///< the last term whose leader needs no further leap
  std::uint64_t gaps_ = 0;
  std::optional<clock::time_point> last_gap_at_;
  std::optional<clock::time_point> closing_since_;
};

}  // namespace troupe::groups
