#include "durable/shard/storage/rows.hpp"

#include <algorithm>

#include "codec/big_endian.hpp"
#include "codec/checksum.hpp"
#include "durable/shard/storage/limits.hpp"
#include "persistence/big_endian.hpp"

namespace troupe::durable {

std::string row_key(row_kind kind) {
  return {static_cast<char>(kind)};
}

std::string row_key(row_kind kind, std::uint64_t number) {
  auto key = row_key(kind);
  append_number(key, number);
  return key;
}

std::string row_key(row_kind kind, const actor_address& actor) {
  auto key = row_key(kind);
  append_sized(key, actor.type);
  append_sized(key, actor.key);
  return key;
}

std::string actor_key(std::string_view type, std::string_view key) {
  constexpr std::size_t head_bytes = 1 + sizeof(std::uint16_t);
  std::string row(head_bytes + type.size() + key.size(), static_cast<char>(row_kind::actor));
  codec::store_big_endian(static_cast<std::uint16_t>(type.size()), row.data() + 1);
  std::ranges::copy(key, std::ranges::copy(type, row.data() + head_bytes).out);
  return row;
}

void append_number(std::string& key, std::uint64_t number) {
  persistence::append_big_endian(key, number);
}

void append_sized(std::string& key, std::string_view text) {
  persistence::append_big_endian(key, static_cast<std::uint16_t>(text.size()));
  key.append(text);
}

std::uint64_t number_in(std::string_view key) {
  if (key.size() <= sizeof(std::uint64_t)) throw std::runtime_error("a shard row's key is corrupt");
  return persistence::read_big_endian<std::uint64_t>(key, 1);
}

shard_record load_shard(const state_view& view) {
  return find_row<shard_record>(view, row_key(row_kind::shard)).value_or(shard_record{});
}

actor_record load_actor(const state_view& view, const shard_record& shard,
                        const actor_address& actor) {
  const auto row = view.get(actor_key(actor.type, actor.key));
  // An earlier actor with this key may have published events.
  return row ? decode_row<actor_record>(*row) : actor_record{.last_event = shard.last_orphan_event};
}

std::optional<std::pair<std::string, std::string>> first_row(const state_view& view, row_kind kind,
                                                             std::uint64_t from) {
  std::optional<std::pair<std::string, std::string>> found;
  view.scan(row_key(kind), row_key(kind, from), [&](std::string_view key, std::string_view value) {
    found.emplace(key, value);
    return false;
  });
  return found;
}

std::uint64_t hash_of_schema(std::string_view bytes) {
  return codec::checksum64(bytes) | 1U;
}

std::uint64_t size_of(const work_item& item) {
  // An item in an inbox gets its reason after it has been counted.
  const auto reason_bytes = item.dead_letter_id == 0 ? 0 : item.reason.message.size();
  return row_overhead_bytes + item.actor.type.size() + item.actor.key.size() +
         item.sender.type.size() + item.sender.key.size() + item.name.size() + item.payload.size() +
         item.failure.message.size() + item.timer_name.size() + item.effect_key.size() +
         reason_bytes + item.trace.size() + item.schedule.size() + item.tag.size() +
         item.caller.size() + item.reply_row.size();
}

}  // namespace troupe::durable
