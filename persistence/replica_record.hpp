// replica_record: what the log holds about a shard's replica besides its Raft state: which shard it
// is, who created it, and its tombstone. Independent of when records are written.
#pragma once

#include <cstdint>
#include <optional>
#include <string>

#include "codec/group_name.hpp"
#include "codec/tombstone.hpp"
#include "raft/configuration.hpp"

namespace troupe::persistence {

struct replica_record {
  std::string app;
  std::uint32_t shard = 0;
  std::uint32_t shard_count = 1;
  /// None once the replica's state is erased.
  std::optional<codec::generation> created;
  raft::configuration initial;  ///< empty: the replica waits to be added
  std::optional<codec::tombstone> tombstone;
  std::uint64_t registration = 0;  ///< tells apps of the same name apart; 0 unless workers run it
  std::string key{};               ///< only of a kind's group; `app` is the kind, without shards

  [[nodiscard]] bool is_of_kind() const { return !key.empty(); }
  [[nodiscard]] std::string name() const {
    return is_of_kind() ? app + ':' + key : codec::shard_group_name(app, shard, shard_count);
  }
  /// Whether the replica exists and its deletion has not begun.
  [[nodiscard]] bool is_live() const {
    return created && (!tombstone || tombstone->order < *created);
  }
  friend bool operator==(const replica_record&, const replica_record&) = default;
};

}  // namespace troupe::persistence
