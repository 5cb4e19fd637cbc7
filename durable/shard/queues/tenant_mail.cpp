#include "durable/shard/queues/tenant_mail.hpp"

#include <array>
#include <utility>
#include <vector>

#include "durable/app_definition.hpp"
#include "durable/encoding/value_codec.hpp"
#include "durable/shard/queues/backlogs.hpp"
#include "durable/workflow/journal.hpp"
#include "durable/workflow/live_schema.hpp"
#include "durable/workflow/run_handlers.hpp"

namespace troupe::durable {

/// mail = 01 14 version item. A plain message has its sender's incarnation, in decimal, as its
/// `reply_row`. An item that is sent back has the `reason` unknown_group.
void fields(auto& f, codec::is<mailed_item> auto& m) {
  f("version", m.version);
  f("item", m.item);
  f.require(m.item.kind <= work_kind::response, "kind: must be a message, request or response");
}

/// How far send_last_mail() has come. A restore begins another epoch, and so discards it.
struct send_back_progress {
  std::uint64_t epoch = 0;
  std::string next_key{};
};

void fields(auto& f, codec::is<send_back_progress> auto& m) {
  f("epoch", m.epoch);
  f("next_key", m.next_key, codec::as::binary{});
}

namespace {

constexpr std::array<char, 2> mail_header_bytes{1, static_cast<char>(operation::mail)};
constexpr std::string_view mail_header(mail_header_bytes.data(), mail_header_bytes.size());

error mail_must_wait(std::string why) {
  return {error_code::overloaded, std::move(why), {}};
}

/// An actor that waits for its sends may be waiting, through any number of tenants, for the very
/// one whose mail waits for it. A return needs no space in an inbox, and so breaks that cycle.
error inbox_is_full(const shard_write& w, bool awaits_sends, std::uint64_t since_ms,
                    std::string why) {
  if (!awaits_sends || w.now_ms() < since_ms + mail_patience_ms) {
    return mail_must_wait(std::move(why));
  }
  return {error_code::refused, why + ", and the receiver's own messages are not moving", {}};
}

error queue_mail(shard_write& w, const actor_address& to, const work_item& item) {
  const auto group = group_of(w, to);
  if (!group) return group.error();
  try {
    w.batch.send_owed(*group, encode_mail(w.record.status.version, item));
    return {};
  } catch (const send_error& e) {
    return e.why();
  }
}

error send_back(shard_write& w, work_item item) {
  // Without a text and what the inbox has added, so that it is no larger than when it came.
  item.reason = {error_code::unknown_group, {}, {}};
  item.failed_ms = 0;
  item.effect_key.clear();
  return queue_mail(w, item.sender, item);
}

/// As when a run is deleted, only an unfinished one terminates its children. A terminated run may
/// also have yet to reach some of thousands.
template <class State>
bool terminates_child(const shard_write& w, const work_item& farewell) {
  const auto state = decode_value<State>(load_actor(w.batch, w.record, farewell.sender).state);
  if (!state || state->phase.empty() || state->phase == run_phase::completed) return false;
  const bool has_failed = state->phase == run_phase::failed;
  try {
    const journal recorded(state->journal.view());
    const auto started_ms = static_cast<std::uint64_t>(recorded.header().started_ms);
    // A later run has the parent's key. A start in the future precedes a reset of the time.
    if (farewell.time_ms < started_ms && started_ms <= w.now_ms()) return false;
    return !has_failed || recorded.header().review_from != 0;
  } catch (const handler_failure&) {
    return !has_failed;  // its journal is corrupt
  }
}

void release_if_parent_has_ended(const shard_write& w, work_item& farewell) {
  const bool is_live = farewell.name == live_terminate_name;
  if (!is_live && farewell.name != cancel_child_name) return;
  const bool terminates = is_live ? terminates_child<live_state>(w, farewell)
                                  : terminates_child<run_state>(w, farewell);
  if (terminates) return;
  if (is_live) {
    farewell.name = live_release_name;
  } else if (const auto order = decode_value<child_message>(farewell.payload)) {
    farewell.payload =
        encode_value(child_message{.id = order->id, .parent_key = std::string(release_word)});
  }
}

error send_farewell(shard_write& w, work_item item) {
  release_if_parent_has_ended(w, item);
  item.time_ms = w.now_ms();
  return send_mail(w, item);
}

bool has_farewells(const shard_write& w) {
  return first_row(w.batch, row_kind::farewell, 0).has_value();
}

struct mail_slice {
  std::vector<std::pair<std::string, work_item>> mail{};  ///< by key
  std::string next_key{};                                 ///< empty at the end
};

mail_slice read_mail_slice(const shard_write& w, row_kind kind, const std::string& from) {
  mail_slice slice;
  std::uint64_t rows = 0;
  std::uint64_t bytes = 0;
  w.batch.scan(row_key(kind), from, [&](std::string_view key, std::string_view value) {
    if (rows++ == w.limits.tick_rows_max || bytes > w.limits.entry_written_bytes_max) {
      slice.next_key = key;
      return false;
    }
    bytes += value.size();
    auto item = decode_row<work_item>(value);
    if (kind == row_kind::farewell ||
        (item.kind < work_kind::response && w.is_foreign(item.sender))) {
      slice.mail.emplace_back(key, std::move(item));
    }
    return true;
  });
  return slice;
}

}  // namespace

std::string encode_mail(std::uint32_t version, const work_item& item) {
  constexpr std::size_t typical_bytes = 192;
  codec::field_writer w(typical_bytes + item.payload.size());
  w.integer(version);
  fields(w, item);
  auto bytes = std::move(w).take();
  bytes.insert(0, mail_header);
  return bytes;
}

raft::expected<mailed_item, error> decode_mail(std::string_view bytes) {
  if (bytes.starts_with(mail_header)) {
    return decode_fields<mailed_item>(bytes.substr(mail_header.size()));
  }
  return raft::unexpected(error{error_code::invalid_argument, "it is no message of an actor", {}});
}

raft::expected<std::string, error> group_of(const shard_write& w, const actor_address& actor) {
  const auto tenant = tenant_named_by(*w.active, actor);
  if (!tenant) return raft::unexpected(tenant.error());
  return tenant_group_name(w.active->app, *tenant);
}

error send_mail(shard_write& w, work_item& item) {
  // A request has its ID for that.
  if (item.kind == work_kind::message) item.reply_row = std::to_string(w.record.incarnation);
  return queue_mail(w, item.actor, item);
}

bool has_last_mail(const shard_write& w) {
  return w.record.status.backlogs.inboxes.count != 0 ||
         w.batch.get(row_key(row_kind::turn)).has_value() || has_farewells(w);
}

raft::expected<bool, error> send_last_mail(shard_write& w) {
  const auto progress_key = row_key(row_kind::turn);
  const auto epoch = w.record.cursor.epoch;
  const auto before = find_row<send_back_progress>(w.batch, progress_key);
  const auto from = before && before->epoch == epoch ? before->next_key : "";
  const bool is_in_inboxes = !from.starts_with(row_key(row_kind::farewell));
  auto slice = read_mail_slice(w, is_in_inboxes ? row_kind::inbox : row_kind::farewell, from);
  for (const auto& [key, item] : slice.mail) {
    auto why = is_in_inboxes ? send_back(w, item) : send_farewell(w, item);
    if (why.code == error_code::ok && is_in_inboxes) cancel_in_inbox(w, key, item);
    if (why.code != error_code::overloaded && !is_in_inboxes) w.batch.erase(key);
    if (why.code != error_code::overloaded) continue;
    if (key == slice.mail.front().first) return raft::unexpected(std::move(why));
    slice.next_key = key;
    break;
  }
  // Farewells come last, and are checked again, because a handler between two slices may add one.
  if (slice.next_key.empty() && has_farewells(w)) slice.next_key = row_key(row_kind::farewell);
  if (slice.next_key.empty()) {
    w.batch.erase(progress_key);
    return true;
  }
  w.batch.put(progress_key, encode_fields(send_back_progress{epoch, std::move(slice.next_key)}));
  return false;
}

error check_mail(shard_write& w, const mailed_item& mail) {
  const auto& item = mail.item;
  const auto& status = w.record.status;
  // First, because the replicas' programs may differ while a version is not active.
  if (status.version < mail.version || w.awaits_type(item.actor.type) ||
      w.awaits_type(item.sender.type)) {
    return mail_must_wait("version " + std::to_string(mail.version) +
                          " is not active in this tenant yet");
  }
  auto problem = check_key("actor key", item.actor.key);
  if (problem.code == error_code::ok) problem = check_tenant(*w.active, item.actor, w.tenant);
  if (problem.code != error_code::ok) return problem;
  if (!has_inbox_space(w)) {
    const auto& paused = status.backlogs.paused(pause_reason::own_sends);
    return inbox_is_full(w, paused.count > 0, paused.since_ms, "the tenant's inboxes are full");
  }
  // No sender is charged for it, so only this keeps one tenant from filling another's inboxes.
  const auto limit = w.limits.message_bytes_hard;
  if (item.kind == work_kind::response || status.backlogs.inboxes.bytes <= limit) return {};
  const auto& own = backlog_of(w, item.actor);
  if (own.inbox.bytes <= limit) return {};
  const bool awaits_sends =
      own.pause == pause_reason::own_sends || own.pause == pause_reason::shard_full;
  return inbox_is_full(w, awaits_sends, own.paused_ms,
                       "the inbox of actor " + item.actor.type + '/' + item.actor.key + " is full");
}

bool is_stray(const shard_record& shard, const mailed_item& mail) {
  const auto& item = mail.item;
  if (item.kind != work_kind::response && !mail.is_sent_back()) return false;
  if (item.kind == work_kind::message) return item.reply_row != std::to_string(shard.incarnation);
  return item.id < shard.incarnation || item.id >= shard.status.next_id;
}

}  // namespace troupe::durable
