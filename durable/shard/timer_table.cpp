#include "durable/shard/timer_table.hpp"

#include <algorithm>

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

}  // namespace

std::optional<work_item> find_timer(const state_view& view, const actor_address& actor,
                                    std::string_view name) {
  return find_row<work_item>(view, timer_key(actor, name));
}

void add_timer(shard_write& w, const work_item& timer) {
  w.batch.put(timer_key(timer.actor, timer.timer_name), encode_fields(timer));
  w.batch.put(timer_index_key(timer),
              encode_fields(timer_ref{timer.actor, timer.timer_name, timer.id}));
  ++w.record.status.timers;
  w.record.next_timer_ms = std::min(w.record.next_timer_ms, timer.time_ms);
}

void remove_timer(shard_write& w, const work_item& timer) {
  w.batch.erase(timer_key(timer.actor, timer.timer_name));
  w.batch.erase(timer_index_key(timer));
  if (--w.record.status.timers == 0) w.record.next_timer_ms = never_ms;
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
  constexpr std::uint64_t interval_ms = 10'000;
  if (shard.garbage > 0) return shard.status.now_ms;
  if (shard.next_expiry_ms == never_ms) return shard.next_timer_ms;
  const auto batches = (shard.next_expiry_ms + interval_ms - 1) / interval_ms;
  return std::min(shard.next_timer_ms, batches * interval_ms);
}

}  // namespace troupe::durable
