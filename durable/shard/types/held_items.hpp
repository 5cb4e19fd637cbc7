// held_items: after an app has gone back to an earlier version, finds the inbox items that this
// version cannot run. They stay in the inbox, and later items overtake them.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "durable/encoding/schema.hpp"
#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

struct next_item {
  /// Of the first item that may run. None if all of the first worker_items_max are held.
  std::optional<std::uint32_t> offset = 0;
  std::string held{};  ///< what the version lacks, such as "handler Cart.audit"; empty if nothing
};

/// An item is held if `earlier` lacks its handler, one of its parameters or a name of an enum in
/// it or in the actor's state. So is each later item of the same sender, to keep their order. Level
/// 5 adds responses with unknown fields, the items of a later version's run, and hold_first_item().
next_item find_next_item(const state_view& view, shard_mode mode, const schema& earlier,
                         const backlog& of, std::string_view state);

/// What `earlier` lacks for this item; empty if nothing.
std::string lacked_for_item(const state_view& view, shard_mode mode, const schema& earlier,
                            const work_item& item);
/// Likewise for an actor's type and state. `state` is empty if the actor does not exist.
std::string lacked_for_state(const schema& earlier, const std::string& type,
                             std::string_view state);

/// Whether the actor's rows may have an enum value that `earlier` lacks. Reading such a row fails
/// a handler. Decides by the tables' types, because the rows may be too many to read.
bool may_have_unreadable_rows(const state_view& view, const schema& earlier, const schema& newest,
                              const std::string& type, const actor_record& actor);

/// Whether a worker's validation has rejected what the app itself has sent. Senders validate too,
/// so the sender had other rules, such as a wider union. A client may send anything, and gets the
/// error.
bool may_be_valid_later(const work_item& item, const error& rejection);

/// Marks the first item of an inbox, whose handler could not use the data of later versions. It
/// is held until a later version is active. The mark is the active version in `failed_ms`, which
/// otherwise only a dead letter has, and which does not count in an item's size.
void hold_first_item(shard_write& w, work_item first);

}  // namespace troupe::durable
