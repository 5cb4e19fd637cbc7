// old_shard: a shard whose rows move to another shard count, and the parts of their keys. Only for
// the sources of this folder. Corrupt rows throw std::runtime_error.
#pragma once

#include <algorithm>
#include <numeric>
#include <set>
#include <stdexcept>
#include <string>
#include <utility>
#include <vector>

#include "durable/shard/storage/rows.hpp"
#include "persistence/big_endian.hpp"

namespace troupe::durable {

/// The kind and the number that many keys start with.
inline constexpr std::size_t numbered_key_bytes = 1 + sizeof(std::uint64_t);

/// Removes `bytes` from the start of a key, and returns them.
inline std::string_view take_from_key(std::string_view& key, std::size_t bytes) {
  if (key.size() < bytes) throw std::runtime_error("a shard row's key is corrupt");
  return std::exchange(key, key.substr(bytes)).substr(0, bytes);
}

inline std::uint16_t take_u16(std::string_view& key) {
  return persistence::read_big_endian<std::uint16_t>(take_from_key(key, sizeof(std::uint16_t)), 0);
}

inline std::string take_sized(std::string_view& key) {
  return std::string(take_from_key(key, take_u16(key)));
}

/// The reverse of row_key(kind, actor), for any key that starts like that.
inline actor_address owner_in(std::string_view key) {
  take_from_key(key, 1);
  return {take_sized(key), take_sized(key)};
}

template <class Visit>
void for_each_row(const state_view& view, std::string_view prefix, const Visit& visit) {
  view.scan(prefix, {}, [&](std::string_view key, std::string_view value) {
    visit(key, value);
    return true;
  });
}

struct old_shard {
  const state_view& rows;
  shard_record record;
  /// The key prefixes of cleared tables and dropped indexes. None starts with another.
  std::set<std::string, std::less<>> discarded{};

  /// Whether it has only the rows that a start_command writes.
  [[nodiscard]] bool is_unused() const {
    bool is_expected = true;
    rows.scan({}, {}, [&](std::string_view key, auto /*value*/) {
      is_expected = key == row_key(row_kind::shard) || key.starts_with(row_key(row_kind::epoch));
      return is_expected;
    });
    return is_expected;
  }

  /// The indexes of the shards, of `count` new ones, that get some of its slots.
  [[nodiscard]] std::vector<std::uint32_t> successors(std::uint32_t count) const {
    const auto& place = record.status.place;
    std::vector<std::uint32_t> all(std::max(count / place.count, 1U));
    std::iota(all.begin(), all.end(), place.index * count / place.count);
    return all;
  }

  [[nodiscard]] bool is_discarded(std::string_view key) const {
    const auto after = discarded.upper_bound(key);
    return after != discarded.begin() && key.starts_with(*std::prev(after));
  }
};

inline old_shard read_old_shard(const state_view& rows) {
  old_shard shard{rows, load_shard(rows)};
  for_each_row(rows, row_key(row_kind::garbage), [&](auto /*key*/, std::string_view value) {
    // The other kind starts with a key, and names the tables of a destroyed actor.
    codec::field_reader r(value);
    if (const auto prefix = r.binary("prefix"); r.ok()) shard.discarded.emplace(prefix);
  });
  return shard;
}

}  // namespace troupe::durable
