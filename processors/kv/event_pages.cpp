#include "processors/kv/event_pages.hpp"

#include <algorithm>
#include <array>
#include <stdexcept>
#include <utility>

#include "codec/applied_level.hpp"
#include "codec/big_endian.hpp"
#include "codec/feature.hpp"
#include "codec/fields.hpp"
#include "durable/shard/queues/event_log.hpp"
#include "persistence/prefix_discard.hpp"

namespace troupe::processors::kv {
namespace {

// On disk: do not change.
constexpr std::string_view page_rows = "G";
constexpr std::string_view head_row = "H";
constexpr std::string_view slot_rows = "J";
/// A page is full at this fraction of shard_limits::event_bytes_max.
constexpr std::uint64_t pages_per_limit = 1024;

/// They have a fixed width, because only a value of the same size is overwritten in memory.
auto head_fields(auto& shard, auto& open_page) {
  return std::array{&shard.cursor.epoch,        &shard.cursor.history,
                    &shard.cursor.event,        &shard.last_term,
                    &shard.last_index,          &shard.last_orphan_event,
                    &shard.status.events.count, &shard.status.events.bytes,
                    &open_page.count,           &open_page.bytes};
}

std::string numbered_key(std::string_view rows, std::uint64_t number) {
  std::string key(rows);
  durable::append_number(key, number);
  return key;
}

/// A failed read looks like a missing row, so this throws and does not abort.
std::string existing_row(const state_view& view, std::string_view rows, std::uint64_t number) {
  auto value = view.get(numbered_key(rows, number));
  if (!value) throw std::runtime_error("a row of events is missing");
  return *std::move(value);
}

std::uint64_t counted_bytes(std::string_view encoded) {
  return durable::row_overhead_bytes + encoded.size();
}

/// Never empty. They point into `row`.
std::vector<std::string_view> events_in(std::string_view row) {
  std::vector<std::string_view> found;
  codec::field_reader r(row);
  do {
    found.push_back(r.binary("event"));
  } while (r.ok() && r.bytes_left() > 0);
  if (!r.ok()) throw std::runtime_error("a page of events is corrupt: " + r.error().what);
  return found;
}

/// Stores the open page under the number of its first event. `last` is its last event, unless that
/// has a slot like the others.
void close_page(durable::shard_write& w, durable::queue_size& open_page,
                std::optional<std::string_view> last) {
  codec::field_writer row(open_page.bytes);
  const auto slots = open_page.count - (last ? 1 : 0);
  for (std::uint64_t slot = 0; slot < slots; ++slot) {
    row.binary(existing_row(w.batch, slot_rows, slot));
  }
  if (last) row.binary(*last);
  w.batch.put(numbered_key(page_rows, w.record.cursor.event - open_page.count),
              std::move(row).take());
  open_page = {};
}

/// Drops the oldest event of an earlier level, or else the oldest page's events below `stop`. No
/// page may be open.
void drop_oldest_row(durable::shard_write& w, std::uint64_t stop) {
  const auto oldest = durable::oldest_event(w.record);
  if (oldest <= w.record.last_orphan_event) {
    durable::drop_events_before(w, oldest + 1);
    return;
  }
  const auto row = existing_row(w.batch, page_rows, oldest);
  w.batch.erase(numbered_key(page_rows, oldest));
  codec::field_writer rest;
  auto number = oldest;
  for (const auto encoded : events_in(row)) {
    if (number++ < stop) {
      durable::remove_from(w.record.status.events, counted_bytes(encoded));
    } else {
      rest.binary(encoded);
    }
  }
  if (number > stop) w.batch.put(numbered_key(page_rows, stop), std::move(rest).take());
}

}  // namespace

std::optional<durable::queue_size> read_head(const state_view& view, durable::shard_record& shard) {
  if (!codec::supports(codec::applied_level(), codec::feature::event_pages)) return std::nullopt;
  const auto row = view.get(head_row);
  if (!row) return std::nullopt;
  durable::queue_size open_page;
  const auto numbers = head_fields(shard, open_page);
  if (row->size() != numbers.size() * sizeof(std::uint64_t)) {
    throw std::runtime_error("the head row of the events is corrupt");
  }
  for (std::size_t i = 0; i < numbers.size(); ++i) {
    *numbers[i] = codec::load_big_endian<std::uint64_t>(row->data() + i * sizeof(std::uint64_t));
  }
  return open_page;
}

void write_head(durable::shard_write& w, const durable::queue_size& open_page) {
  const auto numbers = head_fields(std::as_const(w.record), open_page);
  std::array<char, std::tuple_size_v<decltype(numbers)> * sizeof(std::uint64_t)> row{};
  for (std::size_t i = 0; i < numbers.size(); ++i) {
    codec::store_big_endian(*numbers[i], row.data() + i * sizeof(std::uint64_t));
  }
  w.batch.put(head_row, {row.data(), row.size()});
}

void append_paged(durable::shard_write& w, durable::queue_size& open_page,
                  std::string_view encoded) {
  ++w.record.cursor.event;
  durable::add_to(w.record.status.events, counted_bytes(encoded));
  durable::add_to(open_page, counted_bytes(encoded));
  if (open_page.bytes < w.limits.event_bytes_max / pages_per_limit) {
    w.batch.put(numbered_key(slot_rows, open_page.count - 1), encoded);
    return;
  }
  close_page(w, open_page, encoded);
  while (w.record.status.events.bytes > w.limits.event_bytes_max) {
    drop_oldest_row(w, w.record.cursor.event);
  }
}

bool drop_paged_before(durable::shard_write& w, durable::queue_size& open_page,
                       std::uint64_t number) {
  if (open_page.count != 0) close_page(w, open_page, std::nullopt);
  persistence::erase_prefix(w.batch, slot_rows);
  const auto end = std::min(number, w.record.cursor.event);
  const auto stop = std::min(end, durable::oldest_event(w.record) + w.limits.tick_rows_max);
  while (durable::oldest_event(w.record) < stop) drop_oldest_row(w, stop);
  return stop < end;
}

std::vector<std::string> read_paged(const state_view& view, const store_record& stored,
                                    std::uint64_t from) {
  std::vector<std::string> found;
  if (!stored.open_page) return found;
  const auto first_open = stored.shard.cursor.event - stored.open_page->count;
  if (from >= first_open) {
    for (auto slot = from - first_open; slot < stored.open_page->count; ++slot) {
      found.push_back(existing_row(view, slot_rows, slot));
    }
    return found;
  }
  const auto take = [&](std::string_view key, std::string_view row) {
    auto number = durable::number_in(key);
    for (const auto encoded : events_in(row)) {
      if (number++ >= from) found.emplace_back(encoded);
    }
    return false;
  };
  // A reader needs the slower scan only for its first page.
  const auto start = numbered_key(page_rows, from);
  if (const auto row = view.get(start)) {
    take(start, *row);
  } else {
    view.scan_reverse(page_rows, start, take);
  }
  return found;
}

}  // namespace troupe::processors::kv
