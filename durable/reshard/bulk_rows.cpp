#include "durable/reshard/bulk_rows.hpp"

#include <algorithm>
#include <utility>
#include <vector>

namespace troupe::durable {
namespace {

class bulk_move {
 public:
  bulk_move(const old_shard& from, std::deque<shard_write>& to)
      : from_(from),
        to_(to),
        count_(static_cast<std::uint32_t>(to.size())),
        successors_(from.successors(count_)) {}

  void move_actors() {
    for_each_row(from_.rows, row_key(row_kind::actor),
                 [&](auto key, auto value) { move_actor(key, value); });
    std::ranges::sort(owners_, {}, &tables_owner::old_id);
    move_tables(row_kind::table_type);
    move_tables(row_kind::table);
  }

  void move_indexes(const std::map<std::string, type_options>& options) {
    std::multimap<std::uint64_t, std::pair<std::string, std::uint64_t>> by_new_id;
    for (const auto& [options_key, merged] : options) {
      const auto type = options_key.substr(1);
      const auto own = load_options(from_.rows, from_.record, type);
      for (const auto& index : merged.indexes) {
        const auto old = std::ranges::find(own.indexes, index.field, &field_index::field);
        if (old != own.indexes.end()) by_new_id.emplace(index.id, std::pair(type, old->id));
      }
    }
    for (const auto& [id, old] : by_new_id) move_index(old.first, old.second, id);
  }

  void move_key_periods() {
    for (const auto& old : from_.record.key_periods) {
      for_each_row(from_.rows, row_key(row_kind::period_key, old.id), [&](auto key, auto value) {
        const auto bytes = key.size() + value.size();
        take_from_key(key, numbered_key_bytes);
        auto slot = key;
        auto& w = successor((take_u16(slot) * count_) >> 16U);  // as in shard_of()
        auto& period = period_ending(w, old.end_ms);
        w.batch.put(row_key(row_kind::period_key, period.id).append(key), value);
        add_to(period.keys, bytes);
        add_to(w.record.status.idempotency_keys, bytes);
      });
    }
  }

 private:
  struct tables_owner {
    std::uint64_t old_id = 0;
    std::uint64_t new_id = 0;
    shard_write* shard = nullptr;
  };

  /// A node that builds another shard does not read this one, and would lose the row.
  shard_write& successor(std::uint32_t index) {
    if (index >= successors_.front() && index <= successors_.back()) return to_[index];
    throw std::runtime_error("a shard has a row that belongs to another");
  }

  shard_write& owner_of(const actor_address& actor) {
    return successor(shard_of(*to_.front().active, actor, count_));
  }

  void move_actor(std::string_view key, std::string_view value) {
    auto address = key.substr(1);
    const auto type = take_sized(address);
    auto& w = owner_of({type, std::string(address)});
    auto actor = decode_row<actor_record>(value);
    const auto old_id = actor.tables_id;
    // Shards that merge may have issued the same ID, if a rescue has recreated one of them.
    if (old_id != 0 && count_ < from_.record.status.place.count) {
      actor.tables_id = w.take_id();
      w.batch.put(key, encode_fields(actor));
    } else {
      w.batch.put(key, value);
    }
    if (old_id != 0) owners_.push_back({old_id, actor.tables_id, &w});
    ++w.record.status.actors;
    if (actor.run == counted_run::none) return;
    auto& runs = runs_of_version(w.record.status.runs, actor.run_version);
    ++(actor.run == counted_run::stuck ? runs.stuck : runs.running);
    if (actor.run == counted_run::waiting) ++w.record.status.restart_waits.count;
  }

  /// Rows without an owner are those of destroyed actors, and the records of row types.
  void move_tables(row_kind kind) {
    auto owner = owners_.begin();
    for_each_row(from_.rows, row_key(kind), [&](std::string_view key, std::string_view value) {
      const auto id = number_in(key);
      while (owner != owners_.end() && owner->old_id < id) ++owner;
      if (owner == owners_.end() || owner->old_id != id || from_.is_discarded(key)) return;
      const auto moved = row_key(kind, owner->new_id).append(key.substr(numbered_key_bytes));
      owner->shard->batch.put(moved, value);
    });
  }

  void move_index(const std::string& type, std::uint64_t old_id, std::uint64_t new_id) {
    for_each_row(from_.rows, row_key(row_kind::index, old_id), [&](auto key, auto value) {
      take_from_key(key, numbered_key_bytes);
      const auto moved = row_key(row_kind::index, new_id).append(key);
      if (take_sized(key).empty()) take_from_key(key, sizeof(std::uint64_t));  // a hash
      owner_of({type, std::string(key)}).batch.put(moved, value);
    });
  }

  static key_period& period_ending(shard_write& w, std::uint64_t end_ms) {
    auto& periods = w.record.key_periods;
    const auto at = std::ranges::lower_bound(periods, end_ms, {}, &key_period::end_ms);
    if (at != periods.end() && at->end_ms == end_ms) return *at;
    return *periods.insert(at, {.end_ms = end_ms, .id = w.take_id()});
  }

  const old_shard& from_;
  std::deque<shard_write>& to_;
  const std::uint32_t count_;
  const std::vector<std::uint32_t> successors_;
  std::deque<tables_owner> owners_;
};

}  // namespace

void move_bulk_rows(const old_shard& from, std::deque<shard_write>& to,
                    const std::map<std::string, type_options>& options) {
  bulk_move moving(from, to);
  moving.move_actors();
  moving.move_indexes(options);
  moving.move_key_periods();
}

}  // namespace troupe::durable
