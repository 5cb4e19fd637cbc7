// telling: what somebody lacks of an owner's instances, in portions. Knows nothing of who asks.
#pragma once

#include <cstddef>
#include <cstdint>

#include "nacos/naming/copies/copy_messages.hpp"
#include "nacos/naming/copies/owner_records.hpp"

namespace troupe::naming {

/// What is left of one answer. Reading as much takes about a millisecond.
struct telling_room {
  std::size_t instances = 512;
  std::size_t bytes = 256U << 10U;
};

/// `records` are complete up to `revision`. Takes its part of the room.
owner_news tell(const owner_records& records, std::uint64_t revision, const copy_position& has,
                telling_room& room);
/// Of an owner that is not heard any more: without a count, and without the instances that have
/// ended at other nodes since. A node that does not know of their end would show them again.
owner_news tell_rest(const owner_records& records, std::uint64_t revision, const copy_position& has,
                     telling_room& room);

}  // namespace troupe::naming
