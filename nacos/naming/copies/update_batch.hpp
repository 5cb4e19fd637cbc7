// update_batch: collects the changes of an owner that a requester is missing, in batches.
// Independent of who the requester is.
#pragma once

#include <cstddef>
#include <cstdint>

#include "nacos/naming/copies/copy_messages.hpp"
#include "nacos/naming/copies/owner_records.hpp"

namespace troupe::naming {

/// The remaining capacity of one response. A full response takes about 1 ms to process.
struct batch_budget {
  std::size_t instances = 512;
  std::size_t bytes = 256U << 10U;
};

/// `records` must be complete up to `revision`. Subtracts the batch from `budget`.
owner_update collect_changes(const owner_records& records, std::uint64_t revision,
                             const copy_position& has, batch_budget& budget);
/// The same for an unreachable owner. It omits the count and the instances that have since ended at
/// other nodes, which an uninformed node would list again.
owner_update collect_remaining(const owner_records& records, std::uint64_t revision,
                               const copy_position& has, batch_budget& budget);

}  // namespace troupe::naming
