// apply_records: what a group stores beside its processor's data about how commands are applied:
// the version, the running digest, the skipped entries and the time. They exist from level 2 on.
// Independent of how they are decided.
//
// Numbers are big-endian, and an absent record has the defaults. On disk: do not change.
//   "version"            active(4) pinned(4)
//   "digest"             last_skipped(8) index(8) writes(8)
//   "time"               time_ms(8)
//   "omitted/" index(8)  see skipped_actors()
//
// With H as XXH3-64 and P(a, b) as H of two u64, the command at index i changes `writes` to
// P(writes, i + the sum of P(H(key), H(value))), modulo 2^64. The sum covers the last write of each
// key, with 0 for H(value) if it was erased. A discarded prefix is one key, with 1 for H(value).
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "raft/types.hpp"
#include "troupe/processor.hpp"

namespace troupe::persistence {

struct version_record {
  std::uint32_t active = 1;
  std::uint32_t pinned = 0;  ///< 0: not pinned
  friend bool operator==(const version_record&, const version_record&) = default;
};

struct digest_record {
  raft::log_index last_skipped{};
  raft::log_index index{};  ///< of the last command that `writes` covers
  std::uint64_t writes = 0;
  friend bool operator==(const digest_record&, const digest_record&) = default;
};

// `own` is the group's own key space: state_write::own() or group_state::own_view().

version_record version_of(const state_view& own);
void put_version(state_batch& own, const version_record& version);

digest_record digest_of(const state_view& own);
void put_digest(state_batch& own, const digest_record& digest);

/// The highest stamp so far of a timed group, in ms since 1970; otherwise 0.
std::uint64_t time_of(const state_view& own);
void put_time(state_batch& own, std::uint64_t time_ms);

bool was_skipped(const state_view& own, raft::log_index index);
/// Nullopt unless it was skipped. Empty if all of it was, and otherwise the actors that were set
/// aside, each between spaces.
std::optional<std::string> skipped_actors(const state_view& own, raft::log_index index);
void put_skipped(state_batch& own, raft::log_index index, std::string_view actors = {});

/// True for the records that refer to this cluster's log, and so belong in no backup.
bool refers_to_log(std::string_view own_key);

}  // namespace troupe::persistence
