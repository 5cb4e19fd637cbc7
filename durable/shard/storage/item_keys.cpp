#include "durable/shard/storage/item_keys.hpp"

#include <charconv>

#include "codec/checksum.hpp"
#include "durable/trace_link.hpp"

namespace troupe::durable {
namespace {

std::string key_from_parts(std::string_view one, std::string_view other) {
  return hex_of_number(codec::checksum64(one, other)) +
         hex_of_number(codec::checksum64(other, one));
}

std::string salted_key(std::uint64_t salt, const work_item& item) {
  std::string prefix;
  append_number(prefix, salt);
  return key_from_parts(prefix, encode_fields(item));
}

/// Distinguishes two apps or clusters with equal timers, and is the same in a restored copy.
std::uint64_t oldest_history(const state_view& view, const shard_record& shard) {
  std::uint64_t history = 0;
  view.scan(row_key(row_kind::epoch), {}, [&](auto /*key*/, std::string_view value) {
    history = decode_row<event_cursor>(value).history;
    return history == 0;
  });
  return history == 0 ? shard.cursor.history : history;
}

}  // namespace

std::string new_item_key(std::string_view entry_id, char purpose, std::uint64_t number) {
  std::string input(1, purpose);
  append_number(input, number);
  return key_from_parts(entry_id, input);
}

std::string scheduled_key(const state_view& view, const shard_record& shard,
                          const work_item& item) {
  return item.effect_key.empty() ? salted_key(oldest_history(view, shard), item) : item.effect_key;
}

std::string travelling_key(const channel_message& message) {
  const auto& item = message.item.value();
  // A sequence number includes the history of its epoch.
  return item.effect_key.empty() ? salted_key(message.sequence, item) : item.effect_key;
}

std::string key_of_later_run(std::string_view key, std::uint64_t due_ms, std::uint64_t later_ms) {
  constexpr std::size_t half_digits = 16;
  constexpr int base = 16;
  std::string later;
  for (std::size_t at = 0; at < key.size(); at += half_digits) {
    const auto digits = key.substr(at, half_digits);
    std::uint64_t half = 0;
    std::from_chars(digits.data(), digits.data() + digits.size(), half, base);
    for (const auto time_ms : {due_ms, later_ms}) {
      std::string input(1, static_cast<char>(at));
      append_number(input, time_ms);
      half ^= codec::checksum64(input);
    }
    later += hex_of_number(half);
  }
  return later;
}

}  // namespace troupe::durable
