// result_merge: after an app has gone back, completes a worker's result with the fields that only
// later versions know. Needs level 5. Writes nothing, and is independent of inboxes.
#pragma once

#include <optional>

#include "durable/encoding/schema.hpp"
#include "durable/shard/storage/rows.hpp"
#include "durable/turns.hpp"

namespace troupe::durable {

/// `given` is the result of `item`, and has passed check_result(). Nullopt if it cannot keep those
/// fields exactly; see exact_merge.hpp.
std::optional<item_result> merge_result(const state_view& view, const schema& earlier,
                                        const schema& newest, const actor_record& actor,
                                        const work_item& item, item_result given);

}  // namespace troupe::durable
