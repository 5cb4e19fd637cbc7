// restart_time: the time at which a run continues after `restart`, so that its function never sees
// an earlier one than before. Independent of the function and of the engine.
#pragma once

#include <cstdint>

#include "durable/workflow/journal.hpp"

namespace troupe::durable {

/// For the journal that is about to be replaced. `now_ms` is the shard's time.
[[nodiscard]] std::int64_t time_of_restart(journal& replaced, std::int64_t now_ms);

}  // namespace troupe::durable
