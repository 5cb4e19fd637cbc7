#include "durable/shard/queues/shard_mail.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "codec/feature.hpp"
#include "durable/app_definition.hpp"
#include "durable/shard/queues/backlogs.hpp"
#include "durable/shard/queues/channels.hpp"
#include "durable/shard/storage/item_keys.hpp"

namespace troupe::durable {
namespace {

constexpr std::uint64_t type_wait_ms = 60'000;

mail_queue load_mail_queue(const shard_write& w, std::uint32_t to) {
  if (!w.supports(codec::feature::channels)) return {};
  return find_row<mail_queue>(w.batch, row_key(row_kind::mail_queue, to)).value_or(mail_queue{});
}

std::string sibling_of(const shard_write& w, std::uint32_t index) {
  return actors::sibling_name({index, w.record.status.place.count});
}

void post_mail(shard_write& w, std::uint32_t to, mail_queue queue, std::uint64_t sequence,
               const std::optional<work_item>& item) {
  auto& status = w.record.status;
  w.batch.send_owed(sibling_of(w, to), actors::encode_sibling_message(
                                           {sequence, encode_shard_mail(status.version, item)}));
  queue.sent = sequence;
  queue.history = w.record.cursor.history;
  add_to(queue.queued, queued_size(item));
  note_oldest(queue.oldest_ms, w.now_ms());
  w.batch.put(row_key(row_kind::mail_queue, to), encode_fields(queue));

  add_to(status.outgoing, queued_size(item));
  note_oldest(status.oldest_outgoing_ms, queue.oldest_ms);
  ++status.outgoing_added;
}

bool can_post_mail(const shard_write& w, std::uint32_t to) {
  return w.supports(codec::feature::channels) && w.batch.has_spare_room(sibling_of(w, to));
}

/// An empty message has no place in the order.
bool has_items(queue_size queued) {
  return queued.bytes > queued.count * queued_size(std::nullopt);
}

void settle_queue(shard_write& w, mail_queue& queue, const actors::sibling_receipt& receipt) {
  for (const auto& message : receipt.deleted) {
    const auto item = decode_shard_mail(message.bytes).item;
    if (item && item->kind < work_kind::response) refund(w, *item);
    remove_from(queue.queued, queued_size(item));
    remove_from(w.record.status.outgoing, queued_size(item));
  }
  if (receipt.next.sequence == 0) {
    queue.oldest_ms = 0;
  } else if (const auto item = decode_shard_mail(receipt.next.bytes).item) {
    queue.oldest_ms = item->time_ms;  // an empty message has no time of its own
  }
}

/// Whether the shard cannot tell yet where the receivers and senders belong.
bool is_ahead_of_schema(const shard_write& w, const arriving_mail& mail, std::uint64_t stamp_ms) {
  // The replicas' programs may differ while a version is not active, and must not be consulted.
  if (w.record.status.version < mail.version) return w.supports(codec::feature::shard_separators);
  // An extension may be about to add an unknown type. But the type may also belong to a version
  // that this shard has skipped, and then never comes, so only a recent message waits for it.
  const bool may_be_removed = w.mode.has_workers && w.supports(codec::feature::type_removal);
  return std::ranges::any_of(mail.messages, [&](const channel_message& message) {
    const auto& item = message.item;
    if (!item || (may_be_removed && item->time_ms + type_wait_ms <= stamp_ms)) return false;
    return w.awaits_type(item->actor.type) || w.awaits_type(item->sender.type);
  });
}

bool is_well_formed(const shard_write& w, const arriving_mail& mail) {
  std::uint64_t last = 0;
  const auto is_valid = [&](const channel_message& message) {
    if (message.sequence <= std::exchange(last, message.sequence)) return false;
    const auto& item = message.item;
    return !item || (item->kind != work_kind::timer && item->kind != work_kind::effect &&
                     check_key("", item->actor.key).code == error_code::ok &&
                     w.shard_of(item->actor) == w.record.status.place.index);
  };
  return mail.is_for_this_shard && std::ranges::all_of(mail.messages, is_valid);
}

}  // namespace

/// mail = version (item)
std::string encode_shard_mail(std::uint32_t version, const std::optional<work_item>& item) {
  constexpr std::size_t typical_bytes = 192;
  codec::field_writer w(typical_bytes + (item ? item->payload.size() : 0));
  w.integer(version);
  if (item) fields(w, *item);
  return std::move(w).take();
}

shard_mail decode_shard_mail(std::string_view bytes) {
  codec::field_reader r(bytes);
  shard_mail mail{static_cast<std::uint32_t>(r.integer("version", UINT32_MAX))};
  if (r.bytes_left() > 0) fields(r, mail.item.emplace());
  r.finish();
  if (!r.ok()) throw std::runtime_error("a message between shards is corrupt: " + r.error().what);
  return mail;
}

// ---- the sender --------------------------------------------------------------------------------

void send_to_shard(shard_write& w, std::uint32_t to, work_item item) {
  const auto queue = load_mail_queue(w, to);
  // An item joins the queue that has its predecessors, so it cannot overtake them. A pair of shards
  // therefore leaves the queue of level 7 when that is first empty.
  const bool follows_old =
      w.record.status.destinations[to] && has_items(load_channel(w.batch, to).queued);
  if (!has_items(queue.queued) && (follows_old || !can_post_mail(w, to))) {
    return add_outgoing(w, to, std::move(item));
  }
  if (item.kind < work_kind::response) charge(w, item);
  post_mail(w, to, queue, next_sequence(queue.sent, queue.history, w.record), std::move(item));
}

std::uint64_t bytes_queued_for(const shard_write& w, std::uint32_t to) {
  const auto old = w.record.status.destinations[to] ? load_channel(w.batch, to) : channel{};
  return old.queued.bytes + load_mail_queue(w, to).queued.bytes;
}

void resync_mail(shard_write& w, std::uint32_t to) {
  const auto queue = load_mail_queue(w, to);
  if (!can_post_mail(w, to)) return;
  if (queue.queued.count != 0 && queue.history == w.record.cursor.history) return;
  post_mail(w, to, queue, next_sequence(queue.sent, queue.history, w.record), std::nullopt);
}

void settle_mail(shard_write& w, std::span<const actors::sibling_receipt> receipts) {
  bool has_deleted_oldest = false;
  for (const auto& receipt : receipts) {
    auto queue = load_mail_queue(w, receipt.receiver);
    has_deleted_oldest =
        has_deleted_oldest || queue.oldest_ms == w.record.status.oldest_outgoing_ms;
    settle_queue(w, queue, receipt);
    w.batch.put(row_key(row_kind::mail_queue, receipt.receiver), encode_fields(queue));
    // A receiver that is ahead has its number from a lost history, and would keep skipping messages
    // as duplicates. An empty message above that number ends this, and shows it the gap.
    const auto beyond = jump_from(receipt.received, w.record);
    if (receipt.received > queue.sent && beyond > receipt.received) {
      post_mail(w, receipt.receiver, queue, beyond, std::nullopt);
    }
  }
  if (has_deleted_oldest) update_oldest_outgoing(w);
}

// ---- the receiver ------------------------------------------------------------------------------

bool is_backlogged(const shard_write& w, std::uint64_t queued_bytes) {
  return queued_bytes > 2 * (w.supports(codec::feature::inboxes) ? w.limits.work_bytes_hard
                                                                 : w.limits.message_bytes_hard);
}

error check_arrival(const shard_write& w, const arriving_mail& mail, std::uint64_t stamp_ms) {
  const auto& status = w.record.status;
  const auto later = [](std::string why) {
    return error{error_code::overloaded, std::move(why), {}};
  };
  const auto not_active = [&] {
    return later("version " + std::to_string(mail.version) + " is not active in this shard yet");
  };
  if (is_ahead_of_schema(w, mail, stamp_ms)) return not_active();
  if (!is_well_formed(w, mail)) {
    return {error_code::invalid_argument, "messages: are not a batch for this shard", {}};
  }
  // By the stamp, and only near the hold, so that a clock that was wrong cannot prolong it.
  if (stamp_ms < status.held_until_ms && status.held_until_ms - stamp_ms <= 2 * hold_ms) {
    return later("the shard is held for a backup");
  }
  if (status.version < mail.version) return not_active();
  if (mail.sender_must_wait) {
    return later("the sender must first receive the messages that are queued for it");
  }
  if (!has_inbox_space(w)) return later("the shard's inboxes are full");
  return {};
}

channel_message arrived_message(const shard_mode& mode, std::uint64_t sequence, shard_mail mail) {
  channel_message message{.sequence = sequence, .item = std::move(mail.item)};
  if (mode.has_workers && message.item && message.item->kind < work_kind::charge) {
    message.item->effect_key = travelling_key(message);
  }
  return message;
}

void note_gap(shard_write& w, std::uint32_t from) {
  auto& status = w.record.status;
  ++status.gaps;
  status.last_gap_ms = w.now_ms();
  status.last_gap_from = from;
}

// ---- both kinds of queues ----------------------------------------------------------------------

std::uint64_t queued_size(const std::optional<work_item>& item) {
  return item ? size_of(*item) : row_overhead_bytes;
}

/// A rescue, a repair or a restore may have discarded messages whose numbers the receiver has seen.
/// Each of them starts an epoch, so the first number of every epoch jumps.
std::uint64_t next_sequence(std::uint64_t sent, std::uint64_t history, const shard_record& shard) {
  return sent != 0 && history == shard.cursor.history ? sent + 1 : jump_from(sent, shard);
}

/// The upper half rises to at least the time in seconds, which passes the jumps of a lost history.
/// The lower half depends on the history, so that two histories do not share a number unnoticed.
std::uint64_t jump_from(std::uint64_t sequence, const shard_record& shard) {
  constexpr std::uint64_t seconds_max = 0xf000'0000;  // a wrong clock must leave room for jumps
  const auto seconds = std::min(shard.status.now_ms / 1000, seconds_max);
  return (std::max((sequence >> 32U) + 1, seconds) << 32U) | (shard.cursor.history >> 33U);
}

void note_oldest(std::uint64_t& oldest_ms, std::uint64_t time_ms) {
  if (oldest_ms == 0 || time_ms < oldest_ms) oldest_ms = time_ms;
}

void update_oldest_outgoing(shard_write& w) {
  auto& status = w.record.status;
  status.oldest_outgoing_ms = 0;
  for (std::uint32_t peer = 0; peer < status.place.count; ++peer) {
    if (!status.destinations[peer]) continue;
    note_oldest(status.oldest_outgoing_ms, load_channel(w.batch, peer).oldest_ms);
  }
  if (status.outgoing.count == 0 || !w.supports(codec::feature::channels)) return;
  w.batch.scan(row_key(row_kind::mail_queue), {}, [&](auto /*key*/, std::string_view value) {
    const auto queue = decode_row<mail_queue>(value);
    if (queue.queued.count != 0) note_oldest(status.oldest_outgoing_ms, queue.oldest_ms);
    return true;
  });
}

}  // namespace troupe::durable
