// work_queues: a shard's outbox, pending effects and dead letters. Independent of handlers; the
// caller enforces their limits.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <optional>
#include <string>

#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

/// The messages that one entry sends to this shard's actors, first in, first out. A message that
/// the same entry sends and takes is never written. The others go to their receivers' inboxes.
///
/// At level 2 they go to one queue for the whole shard instead. So they do at level 3 while that
/// queue is not empty, because they must not overtake it.
class outbox {
 public:
  /// The name of the handler for a request's response; null if there is none.
  using response_namer = std::function<const std::string*(const work_item& request)>;

  /// Only a tenant's shard needs `response_name`.
  explicit outbox(shard_write& w, response_namer response_name = {});

  [[nodiscard]] bool empty() const { return stored_ == 0 && unstored_.empty(); }
  /// How many messages from earlier entries are left in the shard's queue.
  [[nodiscard]] std::uint64_t stored() const { return stored_; }
  /// A message for another shard's or tenant's actor goes to that channel instead.
  void push(work_item message);
  /// For an item that another tenant has not taken. A request gets the error as its response, and a
  /// message becomes a dead letter.
  void take_back(work_item unsent, error why);
  /// The outbox must not be empty.
  work_item pop();
  /// Writes the remaining messages. Call it once, at the end of the entry.
  void store();

 private:
  shard_write& w_;
  const response_namer response_name_;
  std::uint64_t stored_;
  bool has_popped_ = false;
  std::deque<work_item> unstored_;
};

/// Without a value or an error.
work_item empty_response(const work_item& request, const std::string& name, std::uint64_t now_ms);

/// How an effect has ended.
struct effect_result {
  work_item effect{};
  error failure{};
  std::string value{};
  bool is_rejection = false;
  bool is_cancelled = false;
};

void fields(auto& f, codec::is<effect_result> auto& m) {
  f("failure", m.failure, as_error{});
  f("value", m.value, codec::as::binary{});
  f("is_rejection", m.is_rejection);
  f("is_cancelled", m.is_cancelled);
  f("effect", m.effect);
}

/// Keeps a result until the schema says whether its actor has a handler for it.
void add_undeclared_result(shard_write& w, const effect_result& result);
/// There must be one.
effect_result take_undeclared_result(shard_write& w);

void add_effect(shard_write& w, const work_item& effect);
/// Below level 8, it drops the oldest dead letters above the limit.
void add_dead_letter(shard_write& w, work_item failed, error reason, bool can_retry);
/// Those from below level 8 are not counted, so it is too low until they are resolved.
[[nodiscard]] std::uint64_t dead_letter_bytes_of(const shard_write& w, const actor_address& actor);

/// `kind` is row_kind::effect or row_kind::dead_letter.
std::optional<work_item> find_work(const state_view& view, row_kind kind, std::uint64_t id);
void claim_effect(shard_write& w, work_item effect);
/// Stores a changed effect again, after remove_effect().
void put_effect(shard_write& w, const work_item& effect);
void remove_effect(shard_write& w, const work_item& effect);
void remove_dead_letter(shard_write& w, const work_item& letter, bool is_retried);
/// Drops the actor's dead letters. Those that it has sent belong to their receivers. Needs level 5.
void erase_dead_letters(shard_write& w, const actor_address& actor);

}  // namespace troupe::durable
