// item_retries: the pause before a C++ actor runs the first item of its inbox again, after its
// handler threw. The item's `failed_ms` has the end of the pause, and a delayed row of the kind
// `timer` then gives the actor a turn. Independent of handlers. From level 5.
#pragma once

#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

/// The pause is as long as the item's age, from 100 ms to a minute, so it doubles each time.
/// Jitter changes it by up to half, within those bounds.
void retry_first_item(shard_write& w, work_item first);
[[nodiscard]] bool waits_for_retry(const shard_write& w, const work_item& first);

}  // namespace troupe::durable
