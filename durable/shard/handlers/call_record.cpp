#include "durable/shard/handlers/call_record.hpp"

#include <algorithm>
#include <vector>

#include "codec/checksum.hpp"
#include "codec/feature.hpp"
#include "durable/call_lookup.hpp"
#include "durable/encoding/start_signal.hpp"
#include "durable/encoding/unknown_fields.hpp"
#include "durable/encoding/value_codec.hpp"
#include "durable/encoding/value_reader.hpp"
#include "durable/shard/handlers/key_periods.hpp"
#include "durable/shard/types/result_check.hpp"

namespace troupe::durable {

void fields(auto& f, codec::is<lane_record> auto& m) {
  f("sequence", m.sequence);
  f("position", m.position);
  f("expires_ms", m.expires_ms);
  f("large_bytes", m.large_bytes);
  f("response", m.response, codec::as::binary{});
}

/// The value of an index row, so that deleting the indexed row need not read it.
struct size_record {
  std::uint64_t bytes = 0;
};

void fields(auto& f, codec::is<size_record> auto& m) {
  f("bytes", m.bytes);
}

struct former_lanes {
  std::uint64_t first_position = 0;  ///< of the shard that has the row
  std::uint64_t forgotten_position = 0;
};

void fields(auto& f, codec::is<former_lanes> auto& m) {
  f("first_position", m.first_position);
  f("forgotten_position", m.forgotten_position);
}

namespace {

constexpr std::size_t expiry_prefix_bytes = 1 + sizeof(std::uint64_t);

void schedule_expiry(shard_write& w, std::string_view key, std::uint64_t due_ms,
                     std::uint64_t bytes) {
  w.batch.put(row_key(row_kind::expiry_index, due_ms).append(key),
              encode_fields(size_record{bytes}));
  w.record.next_expiry_ms = std::min(w.record.next_expiry_ms, due_ms);
}

void erase_large_response(shard_write& w, std::uint64_t position, std::uint64_t bytes) {
  if (bytes == 0 || position < w.record.first_response) return;
  w.batch.erase(row_key(row_kind::response, position));
  w.batch.erase(row_key(row_kind::response_index, position));
  w.record.response_bytes -= bytes;
}

void drop_oldest_response(shard_write& w) {
  const auto oldest = first_row(w.batch, row_kind::response_index, w.record.first_response);
  if (!oldest) throw std::runtime_error("a shard's response index is missing");
  const auto position = number_in(oldest->first);
  erase_large_response(w, position, decode_row<size_record>(oldest->second).bytes);
  w.record.first_response = position + 1;
}

void store_at_level_2(shard_write& w, const std::string& key, const idempotency_record& record,
                      std::uint64_t ttl_ms) {
  const auto bytes = row_overhead_bytes + 2 * key.size() + record.response.size();
  w.batch.put(key, encode_fields(record));
  schedule_expiry(w, key, w.now_ms() + ttl_ms, bytes);
  add_to(w.record.status.idempotency_keys, bytes);
}

void store_in_lane(shard_write& w, const std::string& key, const std::optional<lane_record>& before,
                   std::uint64_t sequence, const std::string& response) {
  lane_record next{sequence, w.record.status.position, w.now_ms() + w.limits.lane_ttl_ms};
  if (before) {
    erase_large_response(w, before->position, before->large_bytes);
  } else {
    ++w.record.status.lanes;
    schedule_expiry(w, key, next.expires_ms, 0);
  }
  if (response.size() <= w.limits.inline_response_bytes_max) {
    next.response = response;
  } else {
    next.large_bytes = row_overhead_bytes + response.size();
    w.batch.put(row_key(row_kind::response, next.position), response);
    w.batch.put(row_key(row_kind::response_index, next.position),
                encode_fields(size_record{next.large_bytes}));
    w.record.response_bytes += next.large_bytes;
    while (w.record.response_bytes > w.limits.large_response_bytes_max) drop_oldest_response(w);
  }
  w.batch.put(key, encode_fields(next));
}

std::string pending_key_in(const lane_record& lane) {
  return lane.large_bytes == 0 ? decode_row<call_reply>(lane.response).pending_key : "";
}

/// A lane is indexed when it is created, and again here if it was used since, which saves every
/// call two writes.
void expire_lane(shard_write& w, std::string_view key) {
  const auto lane = get_row<lane_record>(w.batch, key);
  if (lane.expires_ms > w.now_ms()) return schedule_expiry(w, key, lane.expires_ms, 0);
  if (w.mode.has_workers && !pending_key_in(lane).empty()) {
    return schedule_expiry(w, key, w.now_ms() + w.limits.lane_ttl_ms, 0);
  }
  erase_large_response(w, lane.position, lane.large_bytes);
  w.batch.erase(key);
  --w.record.status.lanes;
  w.record.forgotten_position = std::max(w.record.forgotten_position, lane.position);
}

/// For an entry that writes nothing, so the position is still that of the entry before.
reply repeat_reply(const shard_write& w, call_reply response) {
  response.position = w.record.status.position - 1;
  return reply::ok(encode_reply(response));
}

}  // namespace

std::optional<reply> call_record::find_reply() {
  if (!call_.idempotency_key.empty()) return find_by_key();
  if (!call_.id.lane.empty()) return find_by_lane();
  return std::nullopt;
}

std::optional<reply> call_record::find_by_key() {
  key_ = row_key(row_kind::idempotency_key, call_.actor);
  append_sized(key_, call_.caller);
  key_.append(call_.idempotency_key);
  command_hash_ = hash_of_call();
  auto stored = may_have_key_rows() ? find_row<idempotency_record>(w_.batch, key_) : std::nullopt;
  if (!stored && w_.supports(codec::feature::key_periods)) {
    period_key_id_ = period_key_id(w_, call_.actor, key_);
    stored = find_in_periods(w_, period_key_id_);
  }
  if (stored) {
    if (stored->command_hash == command_hash_) {
      return repeat_reply(w_, decode_row<call_reply>(stored->response));
    }
    return failed_reply(error_code::invalid_argument,
                        "idempotency key: was already used for a different request");
  }
  if (w_.supports(codec::feature::key_periods) ||
      w_.record.status.idempotency_keys.bytes < w_.limits.idempotency_bytes_max) {
    return std::nullopt;
  }
  return failed_reply(error_code::overloaded, "idempotency keys take their limit of " +
                                                  std::to_string(w_.limits.idempotency_bytes_max) +
                                                  " bytes; retry when some have expired");
}

/// Which structs of the same JSON are partial depends on the level and on the app's version.
std::uint64_t call_record::hash_of_call() const {
  const bool is_lookup =
      w_.supports(codec::feature::call_outcomes) && call_.name.starts_with(call_lookup_mark);
  const auto called = call_.name.substr(is_lookup ? 1 : 0);
  const auto name = called + '\0';
  if (active_ == nullptr || !w_.supports(codec::feature::exact_json) ||
      call_.message.find(partial_struct_mark) == std::string::npos) {
    return codec::checksum64(name, call_.message);
  }
  auto parts = parts_of_call(called, call_.message);
  for (auto& part : parts) {
    const auto handler = find_handler(*active_, call_.actor.type, part.name);
    if (handler &&
        check_value(*active_, (*handler)->message, part.message).code == error_code::ok) {
      part.message = without_partial_structs(*active_, (*handler)->message, part.message);
    }
  }
  if (parts.size() == 1) return codec::checksum64(name, parts.front().message);
  const start_signal both{raft::bytes(parts.front().message), raft::bytes(parts.back().message)};
  return codec::checksum64(name, encode_value(both));
}

/// At level 3, only pending calls and keys from level 2 have a row outside the periods.
bool call_record::may_have_key_rows() const {
  return w_.mode.has_workers ||
         w_.record.status.idempotency_keys.count > keys_in_periods(w_.record);
}

std::optional<reply> call_record::find_by_lane() {
  key_ = row_key(row_kind::lane).append(call_.id.lane);
  lane_ = find_row<lane_record>(w_.batch, key_);
  if (lane_ && call_.id.sequence < lane_->sequence) {
    return failed_reply(error_code::invalid_argument, "sequence: the lane has a later call");
  }
  if (lane_ && call_.id.sequence == lane_->sequence) {
    if (lane_->large_bytes == 0) return repeat_reply(w_, decode_row<call_reply>(lane_->response));
    auto kept = find_row<call_reply>(w_.batch, row_key(row_kind::response, lane_->position));
    if (kept) return repeat_reply(w_, *std::move(kept));
    return repeat_reply(w_, {.failure = {error_code::outcome_unknown,
                                         "the call has run, but its response is no longer stored",
                                         {}}});
  }
  // An attempt runs at a position above its own, and forgetting it raises forgotten_position that
  // far. A position that the shard has not reached comes from a history that was lost.
  const auto seen = call_.id.position;
  const auto may_be_forgotten = [&] {
    if (seen >= w_.record.forgotten_position) return false;
    if (w_.active == nullptr) return true;
    const auto part = shard_of(*w_.active, call_.actor, shard_count_max);
    return seen < forgotten_position_of(w_.batch, w_.record, part);
  };
  if (seen == 0 || seen >= w_.record.status.position || may_be_forgotten()) {
    return repeat_reply(w_, {.is_stale = true});
  }
  if (lane_ || w_.record.status.lanes < w_.limits.lanes_max) return std::nullopt;
  return failed_reply(error_code::overloaded,
                      "the group has its limit of " + std::to_string(w_.limits.lanes_max) +
                          " recent callers; retry later or reuse a client",
                      error_reason::too_many_callers);
}

void call_record::store(const std::string& response, std::uint64_t key_ttl_ms) {
  if (key_.empty()) return;
  if (call_.idempotency_key.empty()) {
    return store_in_lane(w_, key_, lane_, call_.id.sequence, response);
  }
  if (!w_.supports(codec::feature::key_periods)) {
    return store_at_level_2(w_, key_, {command_hash_, response}, key_ttl_ms);
  }
  store_in_period(w_, period_key_id_, {command_hash_, response}, key_ttl_ms);
}

void call_record::store_pending(const std::string& response) {
  if (call_.idempotency_key.empty()) return store(response, 0);
  w_.batch.put(key_, encode_fields(idempotency_record{command_hash_, response}));
}

void complete_call_record(shard_write& w, const work_item& call, const std::string& response,
                          std::uint64_t key_ttl_ms) {
  const auto& key = call.reply_row;
  if (key.empty()) return;
  if (!key.starts_with(static_cast<char>(row_kind::lane))) {
    const auto pending = get_row<idempotency_record>(w.batch, key);
    w.batch.erase(key);
    return store_in_period(w, period_key_id(w, call.actor, key), {pending.command_hash, response},
                           key_ttl_ms);
  }
  const auto lane = find_row<lane_record>(w.batch, key);
  if (!lane || pending_key_in(*lane) != call.effect_key) return;
  // A large response is stored under the position, and one entry can have several.
  if (response.size() > w.limits.inline_response_bytes_max) ++w.record.status.position;
  store_in_lane(w, key, lane, lane->sequence, response);
}

moved_lane read_lane(const state_view& view, std::string_view value) {
  const auto lane = decode_row<lane_record>(value);
  auto response = lane.large_bytes == 0 ? std::optional(lane.response)
                                        : view.get(row_key(row_kind::response, lane.position));
  return {lane.sequence, lane.position, lane.expires_ms, std::move(response), pending_key_in(lane)};
}

void adopt_lane(shard_write& w, const std::string& key, const moved_lane& call) {
  const auto before = find_row<lane_record>(w.batch, key);
  if (before && before->sequence >= call.sequence) return;
  ++w.record.status.position;  // under which a large response is stored
  store_in_lane(w, key, before, call.sequence, call.response.value());
}

std::uint64_t forgotten_position_of(const state_view& view, const shard_record& shard,
                                    std::uint32_t part) {
  const auto former = find_row<former_lanes>(view, row_key(row_kind::former_lanes, part));
  const bool is_current = former && former->first_position == shard.forgotten_position;
  return is_current ? former->forgotten_position : shard.forgotten_position;
}

void inherit_forgotten_position(shard_write& w, std::uint32_t part, std::uint64_t position) {
  w.batch.put(row_key(row_kind::former_lanes, part),
              encode_fields(former_lanes{w.record.forgotten_position, position}));
}

std::uint64_t expire_call_records(shard_write& w, std::uint64_t rows_max) {
  expire_period(w);
  if (w.record.next_expiry_ms > w.now_ms()) return 0;
  std::vector<std::pair<std::string, size_record>> due;
  const auto start = row_key(row_kind::expiry_index, w.record.next_expiry_ms);
  w.record.next_expiry_ms = never_ms;
  w.batch.scan(row_key(row_kind::expiry_index), start, [&](auto key, auto value) {
    if (number_in(key) > w.now_ms() || due.size() == rows_max) {
      w.record.next_expiry_ms = number_in(key);
      return false;
    }
    due.emplace_back(key, decode_row<size_record>(value));
    return true;
  });
  for (const auto& [index_key, size] : due) {
    w.batch.erase(index_key);
    const auto key = std::string_view(index_key).substr(expiry_prefix_bytes);
    if (key.starts_with(static_cast<char>(row_kind::lane))) {
      expire_lane(w, key);
    } else {
      w.batch.erase(key);
      remove_from(w.record.status.idempotency_keys, size.bytes);
    }
  }
  return due.size();
}

}  // namespace troupe::durable
