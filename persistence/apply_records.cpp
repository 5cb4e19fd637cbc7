#include "persistence/apply_records.hpp"

#include <array>
#include <string>

#include "codec/invariant.hpp"
#include "persistence/big_endian.hpp"

namespace troupe::persistence {
namespace {

// Keys that begin with 's' belong to sessions.
constexpr std::string_view version_record_key = "version";
constexpr std::string_view digest_record_key = "digest";
constexpr std::string_view time_record_key = "time";
constexpr std::string_view skipped_record_prefix = "omitted/";

/// The record's numbers, or `absent` if there is no such record.
template <class Number, std::size_t Count>
std::array<Number, Count> numbers_at(const state_view& own, std::string_view key,
                                     std::array<Number, Count> absent) {
  const auto record = own.get(key);
  if (!record) return absent;
  if (record->size() != Count * sizeof(Number)) {
    codec::broken_invariant("a group's version, digest or time record has the wrong size");
  }
  std::array<Number, Count> found{};
  for (std::size_t i = 0; i < Count; ++i) {
    found.at(i) = read_big_endian<Number>(*record, i * sizeof(Number));
  }
  return found;
}

template <class Number, std::size_t Count>
void put_numbers(state_batch& own, std::string_view key, std::array<Number, Count> numbers) {
  std::array<char, Count * sizeof(Number)> record{};
  for (std::size_t i = 0; i < Count; ++i) {
    codec::store_big_endian(numbers.at(i), &record.at(i * sizeof(Number)));
  }
  own.put(key, {record.data(), record.size()});
}

std::string skipped_record_key(raft::log_index index) {
  std::string key(skipped_record_prefix);
  append_big_endian(key, index.value());
  return key;
}

}  // namespace

version_record version_of(const state_view& own) {
  const auto [active, pinned] = numbers_at<std::uint32_t, 2>(own, version_record_key, {1, 0});
  return {active, pinned};
}

void put_version(state_batch& own, const version_record& version) {
  put_numbers(own, version_record_key, std::array{version.active, version.pinned});
}

std::uint64_t time_of(const state_view& own) {
  return numbers_at<std::uint64_t, 1>(own, time_record_key, {}).front();
}

void put_time(state_batch& own, std::uint64_t time_ms) {
  put_numbers(own, time_record_key, std::array{time_ms});
}

digest_record digest_of(const state_view& own) {
  const auto [skipped, index, writes] = numbers_at<std::uint64_t, 3>(own, digest_record_key, {});
  return {raft::log_index{skipped}, raft::log_index{index}, writes};
}

void put_digest(state_batch& own, const digest_record& digest) {
  put_numbers(own, digest_record_key,
              std::array{digest.last_skipped.value(), digest.index.value(), digest.writes});
}

bool was_skipped(const state_view& own, raft::log_index index) {
  return own.get(skipped_record_key(index)).has_value();
}

std::optional<std::string> skipped_actors(const state_view& own, raft::log_index index) {
  return own.get(skipped_record_key(index));
}

void put_skipped(state_batch& own, raft::log_index index, std::string_view actors) {
  own.put(skipped_record_key(index), actors);
}

bool refers_to_log(std::string_view own_key) {
  return own_key == digest_record_key || own_key.starts_with(skipped_record_prefix);
}

}  // namespace troupe::persistence
