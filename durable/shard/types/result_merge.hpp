// result_merge: after an app has gone back, completes a worker's result with the fields that only
// later versions know. Needs level 5. Writes nothing, and is independent of inboxes.
//
// Besides the cases of exact_merge.hpp, a result cannot be merged if a value would then exceed its
// size, or if it removes an object inside a `json` value and adds one with only some of its
// members. `clear` and `destroy` read no rows, so they count as removing whatever the table's type
// can hold. The parameters of messages and timers, and the response to a request, count as added.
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
