#include "durable/shard/queues/timer_table.hpp"

#include <algorithm>

#include "codec/feature.hpp"
#include "durable/shard/queues/schedule.hpp"
#include "durable/shard/storage/item_keys.hpp"

namespace troupe::durable {

void fields(auto& f, codec::is<timer_ref> auto& m) {
  f("actor", m.actor);
  f("name", m.name);
  f("id", m.id);
}

namespace {

std::string timer_key(const actor_address& actor, std::string_view name) {
  auto key = row_key(row_kind::timer, actor);
  key.append(name);
  return key;
}

std::string timer_index_key(const work_item& timer) {
  auto key = row_key(row_kind::timer_index, timer.time_ms);
  append_number(key, timer.id);
  return key;
}

const actor_address& owner_of_delayed(const work_item& item) {
  return item.kind == work_kind::response ? item.actor : item.sender;
}

std::string delayed_key(const actor_address& owner, std::uint64_t id) {
  auto key = row_key(row_kind::delayed, owner);
  append_number(key, id);
  return key;
}

void add_to_timer_index(shard_write& w, const work_item& item, const timer_ref& found_by) {
  w.batch.put(timer_index_key(item), encode_fields(found_by));
  ++w.record.status.timers;
  w.record.next_timer_ms = std::min(w.record.next_timer_ms, item.time_ms);
}

void remove_from_timer_index(shard_write& w, const work_item& item) {
  w.batch.erase(timer_index_key(item));
  if (--w.record.status.timers == 0) w.record.next_timer_ms = never_ms;
}

/// The first multiple of `interval_ms` that is not before `time_ms`.
std::uint64_t batch_time_ms(std::uint64_t time_ms, std::uint64_t interval_ms) {
  return time_ms == never_ms ? never_ms : (time_ms + interval_ms - 1) / interval_ms * interval_ms;
}

}  // namespace

std::optional<work_item> find_timer(const state_view& view, const actor_address& actor,
                                    std::string_view name) {
  return find_row<work_item>(view, timer_key(actor, name));
}

void add_timer(shard_write& w, const work_item& timer) {
  w.batch.put(timer_key(timer.actor, timer.timer_name), encode_fields(timer));
  add_to_timer_index(w, timer, {timer.actor, timer.timer_name, timer.id});
}

void remove_timer(shard_write& w, const work_item& timer) {
  w.batch.erase(timer_key(timer.actor, timer.timer_name));
  remove_from_timer_index(w, timer);
}

work_item repeat_timer(shard_write& w, const work_item& timer) {
  const auto due_ms = next_due_ms(timer.schedule, timer.time_ms, w.now_ms());
  if (!due_ms) throw std::runtime_error("a shard row is corrupt: " + due_ms.error().message);
  auto next = timer;
  next.time_ms = *due_ms;
  next.effect_key.clear();
  if (w.mode.has_workers && w.supports(codec::feature::lasting_item_keys)) {
    next.effect_key =
        key_of_later_run(scheduled_key(w.batch, w.record, timer), timer.time_ms, next.time_ms);
  }
  next.trace.clear();  // or the trace would never end
  remove_timer(w, timer);
  add_timer(w, next);
  return next;
}

std::optional<work_item> find_delayed(const state_view& view, const actor_address& owner,
                                      std::uint64_t id) {
  return find_row<work_item>(view, delayed_key(owner, id));
}

void add_delayed(shard_write& w, const work_item& item) {
  w.batch.put(delayed_key(owner_of_delayed(item), item.id), encode_fields(item));
  add_to_timer_index(w, item, {owner_of_delayed(item), {}, item.id});
}

void remove_delayed(shard_write& w, const work_item& item) {
  w.batch.erase(delayed_key(owner_of_delayed(item), item.id));
  remove_from_timer_index(w, item);
}

void unindex_timer(shard_write& w, const work_item& timer) {
  w.batch.erase(timer_index_key(timer));
}

std::uint64_t count_timer(shard_write& w, const actor_address& actor, bool is_added) {
  const auto key = actor_key(actor.type, actor.key);
  auto owner = get_row<actor_record>(w.batch, key);
  is_added ? ++owner.timers : --owner.timers;
  w.batch.put(key, encode_fields(owner));
  return owner.state.size();
}

void remove_timers_of(shard_write& w, const actor_address& actor) {
  w.batch.scan(row_key(row_kind::timer, actor), {}, [&](auto /*key*/, auto value) {
    remove_timer(w, decode_row<work_item>(value));
    return true;
  });
}

std::vector<timer_ref> due_timers(const shard_write& w, std::uint64_t count_max) {
  std::vector<timer_ref> due;
  const auto start = row_key(row_kind::timer_index, w.record.next_timer_ms);
  w.batch.scan(row_key(row_kind::timer_index), start, [&](auto key, auto value) {
    if (number_in(key) > w.now_ms()) return false;
    due.push_back(decode_row<timer_ref>(value));
    return due.size() < count_max;
  });
  return due;
}

void update_next_timer(shard_write& w) {
  const auto first = first_row(w.batch, row_kind::timer_index, w.record.next_timer_ms);
  w.record.next_timer_ms = first ? number_in(first->first) : never_ms;
}

std::uint64_t next_tick_ms(const shard_record& shard) {
  // Rows expire in batches, so that a steady flow of calls does not cause a steady flow of ticks.
  if (shard.garbage > 0 || shard.is_filling) return shard.status.now_ms;
  const auto period_end_ms = shard.key_periods.empty() ? never_ms : shard.key_periods[0].end_ms;
  return std::min({shard.next_timer_ms,
                   batch_time_ms(std::min(shard.next_expiry_ms, period_end_ms), 10'000),
                   batch_time_ms(shard.next_idle_ms, 1000)});
}

}  // namespace troupe::durable
