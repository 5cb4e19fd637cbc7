// entry: one record of the replicated log. Immutable once made; travels by shared pointer to const
// from the socket to the disk and the processor.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "raft/bytes.hpp"
#include "raft/configuration.hpp"
#include "raft/types.hpp"

namespace troupe::raft {

/// Values are on disk and on the wire: never renumber.
enum class entry_type : std::uint8_t {
  no_op = 1,          ///< the first entry of a term; carries nothing
  data = 2,           ///< a command for the processor
  configuration = 3,  ///< a membership change; takes effect when appended (thesis §4.1)
  session = 4,        ///< a command in a client's session, applied once (thesis §6.3)
  level = 5,          ///< what the members may use from here on; see codec/group_level.hpp
  control = 6,        ///< changes how commands are applied; from level 2
  founding = 7,       ///< fixes the initial voters of another group; from level 2
  timed = 8,          ///< a command or an expiry with the leader's time; from level 7
  leap = 9,           ///< covers indexes that must not be used, and has no data; from level 8
};

/// Whether entries of this type go to the processor.
constexpr bool is_command(entry_type type) {
  return type == entry_type::data || type == entry_type::session || type == entry_type::timed;
}

/// Terms and indexes that a replica adopts stay below this, so that counting on cannot overflow.
inline constexpr std::uint64_t adopted_number_limit = std::uint64_t{1} << 63U;

/// What each index of an entry counts for beside the data.
inline constexpr std::uint64_t entry_overhead_bytes = 32;

struct entry {
  raft::term term;
  log_index index;
  entry_type type = entry_type::no_op;
  bytes data;  ///< command (data) or context of the proposer (configuration)
  /// Only for configuration entries: peers = voters, old peers = outgoing, learners, old learners
  /// = learners_next.
  std::optional<configuration> peers;
  /// XXH3-64 over term, index, type, data, and peers or count; 0 in an entry that a core without
  /// core_options::checksum_of has created.
  std::uint64_t checksum = 0;
  /// The number of indexes that it covers, from `index` on. With more than one, the entry is a
  /// leap (rescue.hpp), or a bundle (bundle.hpp) whose `data` has a command for each.
  std::uint64_t count = 1;

  [[nodiscard]] log_index last() const { return index + (count - 1); }
  /// What the entry counts for in every byte limit.
  [[nodiscard]] std::uint64_t size_bytes() const {
    return data.size() + (type == entry_type::leap ? 1 : count) * entry_overhead_bytes;
  }

  friend bool operator==(const entry&, const entry&) = default;
};

using entry_ptr = std::shared_ptr<const entry>;
using entries = std::vector<entry_ptr>;

/// The number of indexes that these consecutive entries cover.
inline std::uint64_t index_count(const entries& all) {
  return all.empty() ? 0 : distance(all.front()->index, all.back()->last()) + 1;
}

}  // namespace troupe::raft
