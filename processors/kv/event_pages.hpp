// event_pages: the rows of the store's events from level 8.
// Independent of what events mean.
//
// A new key costs several times as much as an overwritten one, because it must reach RocksDB, and
// so must its erasure. So the newest events, the *open page*, lie in a few slots that are used
// again, and only a full page gets a key of its own. Earlier levels stored the events up to
// shard_record::last_orphan_event as a shard does. They stay so until they are the oldest.
//
//   G first_event:u64   a full page: its events, each as a msgpack `bin`
//   J slot:u64          an event of the open page, or a leftover of an earlier page
//   H                   ten u64: the cursor's epoch, history and event; last_term, last_index and
//                       last_orphan_event; the count and bytes of all events, and of the open page
//
// So a plain put reads H, and writes its key, a slot and H.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "durable/shard/storage/shard_write.hpp"

namespace troupe::processors::kv {

struct store_record {
  durable::shard_record shard{};
  std::optional<durable::queue_size> open_page{};  ///< nullopt if there is no head row
};

/// The head row has the size of the open page, and replaces the fields of the shard row that
/// describe events. This copies those into `shard`. Without the row it returns nullopt, as always
/// in an entry below level 8.
std::optional<durable::queue_size> read_head(const state_view& view, durable::shard_record& shard);
void write_head(durable::shard_write& w, const durable::queue_size& open_page);

// The next two use only the fields of `w.record` that the head row has.

/// Like durable::append_event(). It drops events only when a page is full.
void append_paged(durable::shard_write& w, durable::queue_size& open_page,
                  std::string_view encoded);
/// Like durable::drop_events_before(). It leaves no copy of a dropped event.
bool drop_paged_before(durable::shard_write& w, durable::queue_size& open_page,
                       std::uint64_t number);

/// The event with the number `from` and the rest of its page. Empty if no page has it.
std::vector<std::string> read_paged(const state_view& view, const store_record& stored,
                                    std::uint64_t from);

}  // namespace troupe::processors::kv
