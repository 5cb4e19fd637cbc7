// pending_writes: a replica's writes that are queued at the log writer. Reports to the core how far
// they are durable, and measures their latency.
#pragma once

#include <algorithm>
#include <cstdint>
#include <deque>
#include <memory>

#include "actors/durable_mark.hpp"
#include "actors/messages.hpp"
#include "actors/write_stages.hpp"
#include "raft/core.hpp"

namespace troupe::groups {

class pending_writes {
 public:
  using time_point = actors::clock::time_point;

  /// Returns the mark that the log writer must move once the write is durable.
  [[nodiscard]] const std::shared_ptr<actors::durable_mark>& add(raft::write_sequence sequence,
                                                                 std::uint64_t bytes,
                                                                 time_point now) {
    queued_.push_back({sequence, bytes, now});
    return mark_;
  }
  /// Of the writes that are not durable yet.
  [[nodiscard]] std::uint64_t bytes() const {
    const auto durable = std::max(durable_, mark_->reached());
    std::uint64_t sum = 0;
    for (const auto& w : queued_) sum += w.sequence > durable ? w.bytes : 0;
    return sum;
  }

  /// False if the core already knew.
  bool stable(raft::core& core, raft::write_sequence through) {
    if (through <= durable_) return false;
    durable_ = through;
    core.log_stable(through);
    return true;
  }
  /// Reads the mark. False if it has not moved.
  bool poll(raft::core& core) { return stable(core, mark_->reached()); }
  /// Asks the log writer for a notification if the core waits for one, or a trace needs the time.
  /// False if more has become durable meanwhile, so that the core may have new output.
  bool wait(raft::core& core, bool is_traced) {
    mark_->want_news(is_traced || core.awaits_storage());
    return !poll(core);
  }

  /// Drops the durable writes. Only a leader records their latency: a follower's next input may
  /// come several writes later.
  void measure(bool is_leader, actors::write_stages& stages) {
    for (; !queued_.empty() && queued_.front().sequence <= durable_; queued_.pop_front()) {
      if (is_leader) stages.log.add(mark_->moved_at() - queued_.front().at);
    }
  }

 private:
  struct timed_write {
    raft::write_sequence sequence;
    std::uint64_t bytes = 0;
    time_point at;
  };

  std::deque<timed_write> queued_;
  std::shared_ptr<actors::durable_mark> mark_ = std::make_shared<actors::durable_mark>();
  raft::write_sequence durable_;  ///< as far as the core knows
};

}  // namespace troupe::groups
