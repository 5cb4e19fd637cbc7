// work_queues: a shard's outbox, pending effects and dead letters. Independent of handlers; the
// caller enforces the limits of the outbox and of effects.
#pragma once

#include <cstdint>
#include <deque>
#include <optional>

#include "durable/shard/shard_write.hpp"

namespace troupe::durable {

/// The messages for this shard's actors, first in, first out, during one entry. A message that the
/// same entry sends and takes is never written.
class outbox {
 public:
  explicit outbox(shard_write& w) : w_(w), stored_(w.record.status.messages.count) {}

  [[nodiscard]] bool empty() const { return stored_ == 0 && unstored_.empty(); }
  /// How many messages from earlier entries are left.
  [[nodiscard]] std::uint64_t stored() const { return stored_; }
  /// A message for another shard's actor goes to that channel instead.
  void push(work_item message);
  /// The size of the queue to which push() would add a message for this actor.
  [[nodiscard]] std::uint64_t queued_bytes(const actor_address& receiver) const;
  /// The outbox must not be empty.
  work_item pop();
  /// Writes the remaining messages. Call it once, at the end of the entry.
  void store();

 private:
  shard_write& w_;
  std::uint64_t stored_;
  bool has_popped_ = false;
  std::deque<work_item> unstored_;
};

void add_effect(shard_write& w, const work_item& effect);
/// Drops the oldest dead letters above the limit.
void add_dead_letter(shard_write& w, work_item failed, error reason, bool can_retry);

/// `kind` is row_kind::effect or row_kind::dead_letter.
std::optional<work_item> find_work(const state_view& view, row_kind kind, std::uint64_t id);
void remove_effect(shard_write& w, const work_item& effect);
void remove_dead_letter(shard_write& w, const work_item& letter);

}  // namespace troupe::durable
