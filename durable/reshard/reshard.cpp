#include "durable/reshard/reshard.hpp"

#include <algorithm>
#include <deque>
#include <map>
#include <set>
#include <stdexcept>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

#include "durable/shard/handlers/table_types.hpp"
#include "durable/shard/queues/backlogs.hpp"
#include "durable/shard/queues/channels.hpp"
#include "durable/shard/queues/permit_waits.hpp"
#include "durable/shard/queues/timer_table.hpp"
#include "durable/shard/queues/work_queues.hpp"
#include "durable/shard/storage/item_keys.hpp"
#include "durable/shard/types/type_options.hpp"
#include "durable/type_pauses.hpp"
#include "durable/workflow/live_schema.hpp"
#include "persistence/big_endian.hpp"

namespace troupe::durable {
namespace {

/// The kind and the number that many keys start with.
constexpr std::size_t numbered_key_bytes = 1 + sizeof(std::uint64_t);

/// Removes `bytes` from the start of a key, and returns them.
std::string_view take_from_key(std::string_view& key, std::size_t bytes) {
  if (key.size() < bytes) throw std::runtime_error("a shard row's key is corrupt");
  return std::exchange(key, key.substr(bytes)).substr(0, bytes);
}

std::uint16_t take_u16(std::string_view& key) {
  return persistence::read_big_endian<std::uint16_t>(take_from_key(key, sizeof(std::uint16_t)), 0);
}

std::string take_sized(std::string_view& key) {
  return std::string(take_from_key(key, take_u16(key)));
}

/// The reverse of row_key(kind, actor), for any key that starts like that.
actor_address owner_in(std::string_view key) {
  take_from_key(key, 1);
  return {take_sized(key), take_sized(key)};
}

template <class Visit>
void for_each_row(const state_view& view, std::string_view prefix, const Visit& visit) {
  view.scan(prefix, {}, [&](std::string_view key, std::string_view value) {
    visit(key, value);
    return true;
  });
}

struct old_shard {
  const state_view& rows;
  shard_record record;
  /// The key prefixes of cleared tables and dropped indexes. None starts with another.
  std::set<std::string, std::less<>> discarded{};

  /// Whether it has only the rows that a start_command writes.
  [[nodiscard]] bool is_unused() const {
    bool is_expected = true;
    rows.scan({}, {}, [&](std::string_view key, auto /*value*/) {
      is_expected = key == row_key(row_kind::shard) || key.starts_with(row_key(row_kind::epoch));
      return is_expected;
    });
    return is_expected;
  }

  [[nodiscard]] bool is_discarded(std::string_view key) const {
    const auto after = discarded.upper_bound(key);
    return after != discarded.begin() && key.starts_with(*std::prev(after));
  }
};

old_shard read_old_shard(const state_view& rows) {
  old_shard shard{rows, load_shard(rows)};
  for_each_row(rows, row_key(row_kind::garbage), [&](auto /*key*/, std::string_view value) {
    // The other kind starts with a key, and names the tables of a destroyed actor.
    codec::field_reader r(value);
    if (const auto prefix = r.binary("prefix"); r.ok()) shard.discarded.emplace(prefix);
  });
  return shard;
}

/// What all new shards start from. Every number that clients or actors may have seen only rises.
shard_record first_record(const std::vector<old_shard>& from) {
  shard_record first;
  auto& status = first.status;
  first.schema_hash = from.front().record.schema_hash;
  status.schema_version = from.front().record.status.schema_version;
  status.options_version = status.schema_version;
  status.level = codec::group_level::level_3;
  const auto raise = [](auto& value, auto to) { value = std::max(value, to); };
  for (const auto& shard : from) {
    const auto& old = shard.record;
    raise(status.position, old.status.position + 1);
    raise(status.now_ms, old.status.now_ms);
    raise(status.version, old.status.version);
    raise(status.level, old.status.level);
    raise(status.next_id, old.status.next_id);
    raise(first.last_revision, old.last_revision);
    // No earlier epoch is stored, so every cursor expires.
    raise(first.cursor.epoch, old.cursor.epoch + 1);
    raise(first.cursor.event, old.cursor.event);
    raise(first.has_options, old.has_options);
    merge_type_pauses(status.type_pauses, old.status.type_pauses);
    status.options_version = std::min(status.options_version, old.status.options_version);
  }
  // A lane does not name its actor, so all are forgotten, and their delayed attempts are stale.
  first.forgotten_position = status.position;
  return first;
}

class resharding {
 public:
  resharding(std::vector<old_shard> from, std::span<state_batch* const> to, bool has_workers,
             std::uint64_t origin, codec::group_level level)
      : from_(std::move(from)), count_(static_cast<std::uint32_t>(to.size())) {
    auto first = first_record(from_);
    first.status.origin = origin;
    first.status.level = std::max(first.status.level, level);
    first_id_ = (first.status.next_id + count_ - 1) / count_ * count_;
    // The shards themselves take the work of live runs from their inboxes.
    auto stored = decode_schema(from_.front().rows.get(row_key(row_kind::schema)).value_or(""));
    if (stored) active_ = *std::move(stored);
    for (std::uint32_t index = 0; index < count_; ++index) {
      first.status.place = {index, count_};
      first.status.next_id = first_id_ + index;
      to_.emplace_back(shard_write{*to[index], limits_, first}).mode =
          shard_mode::of(first.status.level, has_workers, has_live_runs(active_));
      to_.back().active = &active_;
    }
  }

  void run() {
    merge_options();
    for (const auto& shard : from_) {
      for_each_row(shard.rows, {}, [&](auto key, auto value) { move_row(shard, key, value); });
      move_indexes(shard);
      move_key_periods(shard);
      // Any shard will do, because only the sum is shown.
      to_.front().record.status.dead_letters_dropped += shard.record.status.dead_letters_dropped;
    }
    // Last, because a sender's earlier messages may be in the receiver's inbox.
    for (const auto& shard : from_) move_channels(shard);
    for (auto& w : to_) {
      for (const auto& [key, type] : row_types_) w.batch.put(key, encode_fields(type));
      renumber_dead_letters(w);
      w.record.status.next_tick_ms = next_tick_ms(w.record);
      w.batch.put(row_key(row_kind::shard), encode_fields(w.record));
    }
  }

 private:
  shard_write& shard_for(const actor_address& actor) {
    return to_[shard_of(active_, actor, count_)];
  }

  /// Returns the shard that now has the row.
  shard_write& put_row(const actor_address& owner, std::string_view key, std::string_view value) {
    auto& w = shard_for(owner);
    w.batch.put(key, value);
    return w;
  }

  /// For a key with an ID. A shard that a rescue recreated starts its IDs again, so it may issue
  /// one that an earlier change of the count has moved to another shard.
  void require_new_row(const actor_address& owner, std::string_view key) {
    if (!shard_for(owner).batch.get(key)) return;
    throw std::runtime_error(
        "two shards have an effect, timer or dead letter with the same ID, because one was "
        "recreated. Let effects and timers finish, drop the dead letters, and back it up again");
  }

  shard_write& put_unique_row(const actor_address& owner, std::string_view key,
                              std::string_view value) {
    require_new_row(owner, key);
    return put_row(owner, key, value);
  }

  /// Has no default, so that the compiler reports a new kind of row.
  void move_row(const old_shard& shard, std::string_view key, std::string_view value) {
    switch (static_cast<row_kind>(key.empty() ? '\0' : key.front())) {
      case row_kind::actor:
        return move_actor(shard, key, value);
      case row_kind::backlog:
        return move_backlog(shard, decode_row<backlog>(value));
      case row_kind::message:
        return deliver(decode_row<work_item>(value));
      case row_kind::timer:
      case row_kind::delayed:
        return move_timer(shard, key, decode_row<work_item>(value));
      case row_kind::timer_index: {
        auto& w = put_unique_row(codec::field_reader(value).read<actor_address>(), key, value);
        return lower(w.record.next_timer_ms, number_in(key));
      }
      case row_kind::idle_index:
        return lower(put_row(decode_row<actor_address>(value), key, value).record.next_idle_ms,
                     number_in(key));
      case row_kind::paused_run:
      case row_kind::queued_run:
        put_row(decode_row<actor_address>(value), key, value);
        return;
      case row_kind::permit_waits: {
        const auto row = decode_row<waiting_limit>(value);
        return change_permit_waits(shard_for(row.limit), row.limit, {}, row.waits);
      }
      case row_kind::effect:
        return move_effect(key, value);
      case row_kind::undeclared_result:
        return move_undeclared_result(decode_row<effect_result>(value));
      case row_kind::dead_letter: {
        const auto letter = decode_row<work_item>(value);
        return add_to(put_unique_row(letter.actor, key, value).record.status.dead_letters,
                      size_of(letter));
      }
      case row_kind::start:
      case row_kind::idempotency_key:
        put_row(owner_in(key), key, value);
        return;
      case row_kind::expiry_index:
        return move_expiry(key, value);
      case row_kind::table_type:
        if (number_in(key) == 0) merge_row_type(key, decode_row<row_type_record>(value));
        return;
      case row_kind::versions:
        return to_.front().batch.put(key, value);
      case row_kind::schema:
      case row_kind::earlier_schema:
        if (&shard != &from_.front()) return;
        for (auto& w : to_) w.batch.put(key, value);
        return;
      // Other steps move these, or write them again.
      case row_kind::shard:
      case row_kind::table:
      case row_kind::type_options:
      case row_kind::index:
      case row_kind::period_key:
      case row_kind::inbox:
      case row_kind::turn:
      case row_kind::pause_index:
      case row_kind::outgoing:
      // These end with the old shard.
      case row_kind::channel:
      case row_kind::garbage:
      case row_kind::dead_letter_index:
      case row_kind::event:
      case row_kind::event_index:
      case row_kind::epoch:
      case row_kind::lane:
      case row_kind::response:
      case row_kind::response_index:
      case row_kind::restore:
        return;
    }
    throw std::runtime_error("it has a row that this release does not know");
  }

  static void lower(std::uint64_t& time_ms, std::uint64_t to_ms) {
    time_ms = std::min(time_ms, to_ms);
  }

  // ---- actors, tables and indexes --------------------------------------------------------------

  void move_actor(const old_shard& shard, std::string_view key, std::string_view value) {
    auto address = key.substr(1);
    const auto type = take_sized(address);
    auto& w = shard_for({type, std::string(address)});
    auto actor = decode_row<actor_record>(value);
    const auto tables_id = actor.tables_id;
    if (tables_id != 0) actor.tables_id = w.take_id();  // see require_new_row()
    w.batch.put(key, encode_fields(actor));
    ++w.record.status.actors;
    if (actor.run != counted_run::none) {
      auto& runs = runs_of_version(w.record.status.runs, actor.run_version);
      ++(actor.run == counted_run::stuck ? runs.stuck : runs.running);
    }
    if (tables_id == 0) return;
    for (const auto kind : {row_kind::table, row_kind::table_type}) {
      for_each_row(shard.rows, row_key(kind, tables_id), [&](auto row, auto content) {
        if (shard.is_discarded(row)) return;
        w.batch.put(row_key(kind, actor.tables_id).append(row.substr(numbered_key_bytes)), content);
      });
    }
  }

  /// A conflict that one shard has found must keep protecting that shard's rows.
  void merge_row_type(std::string_view key, const row_type_record& type) {
    auto& kept = row_types_.try_emplace(std::string(key), type).first->second;
    if (std::tie(type.conflicting_version, type.version) >
        std::tie(kept.conflicting_version, kept.version)) {
      kept = type;
    }
  }

  /// The shards have the same indexes, but under their own IDs, and may have filled them to
  /// different keys. Filling an actor twice is harmless.
  void merge_options() {
    for (const auto& shard : from_) {
      for_each_row(shard.rows, row_key(row_kind::type_options), [&](auto key, auto value) {
        options_.try_emplace(std::string(key), decode_row<type_options>(value));
      });
    }
    for (auto& [key, merged] : options_) {
      for (const auto& shard : from_) {
        const auto own =
            find_row<type_options>(shard.rows, key).value_or(type_options{.fill_from = ""});
        if (own.fill_from && (!merged.fill_from || *own.fill_from < *merged.fill_from)) {
          merged.fill_from = own.fill_from;
        }
        for (auto& index : merged.indexes) {
          const auto same = std::ranges::find(own.indexes, index.field, &field_index::field);
          index.is_filled = index.is_filled && same != own.indexes.end() && same->is_filled;
        }
      }
      for (auto& w : to_) {
        w.batch.put(key, encode_fields(merged));
        w.record.is_filling = w.record.is_filling || merged.fill_from;
      }
    }
  }

  void move_indexes(const old_shard& shard) {
    for (const auto& [options_key, merged] : options_) {
      const auto type = options_key.substr(1);
      const auto own = load_options(shard.rows, shard.record, type);
      for (const auto& index : merged.indexes) {
        const auto old = std::ranges::find(own.indexes, index.field, &field_index::field);
        if (old == own.indexes.end()) continue;
        for_each_row(shard.rows, row_key(row_kind::index, old->id), [&](auto key, auto value) {
          take_from_key(key, numbered_key_bytes);
          const auto moved = row_key(row_kind::index, index.id).append(key);
          if (take_sized(key).empty()) take_from_key(key, sizeof(std::uint64_t));  // a hash
          put_row({type, std::string(key)}, moved, value);
        });
      }
    }
  }

  // ---- waiting work ----------------------------------------------------------------------------

  /// Writes the changed backlogs. A charge goes straight to its payer, not through a channel.
  void settle(shard_write& w) {
    const auto charges = std::exchange(w.remote_charges, {});
    store_backlogs(w);
    w.backlogs.clear();
    w.summary = {};
    for (const auto& [payer, bytes] : charges) {
      auto& home = shard_for(payer);
      apply_remote_charge(
          home,
          {.kind = work_kind::charge, .id = static_cast<std::uint64_t>(bytes), .actor = payer});
      settle(home);
    }
  }

  void deliver(const work_item& item) {
    auto& w = shard_for(item.actor);
    add_to_inbox(w, item);
    settle(w);
  }

  /// Charges are counted again from the items, because the old counts include notices that are
  /// still in a channel. An actor that its shard had paused tries again under the new counts.
  void move_backlog(const old_shard& shard, const backlog& old) {
    auto& w = shard_for(old.actor);
    auto& status = w.record.status;
    backlog_of(w, old.actor);
    auto& moved = w.backlogs.at(old.actor);
    moved.is_changed = true;
    moved.row.awaited = old.awaited;
    moved.row.destroyed_id = old.destroyed_id;
    moved.row.is_revived = old.is_revived;
    const auto renumbered = [&](std::uint64_t end) {
      return old.inbox.count > 0 && end > old.first ? status.backlogs.items_added + end - old.first
                                                    : 0;
    };
    moved.row.purged_to = renumbered(old.purged_to);
    moved.row.deleted_to = renumbered(old.deleted_to);
    if (old.pause == pause_reason::by_operator) keep_pause(w, old);
    for (std::uint64_t offset = 0; offset < old.inbox.count; ++offset) {
      deliver(item_in_inbox(shard.rows, old, offset));
    }
    if (old.turn != 0) add_turn(w, old.actor);  // to discard items, even while it is paused
    settle(w);
  }

  static void keep_pause(shard_write& w, const backlog& old) {
    auto& status = w.record.status;
    const auto position = std::exchange(status.position, old.paused_position);
    const auto now_ms = std::exchange(status.now_ms, old.paused_ms);
    set_pause(w, old.actor, old.pause);
    status.position = position;
    status.now_ms = now_ms;
    auto& paused = status.backlogs.paused(old.pause);
    paused = {paused.count};  // store_backlogs() finds the longest pause
  }

  void move_channels(const old_shard& shard) {
    for (std::uint32_t peer = 0; peer < from_.size(); ++peer) {
      const auto received =
          load_channel(from_[peer].rows, shard.record.status.place.index).received;
      for_each_row(shard.rows, row_key(row_kind::outgoing, peer), [&](auto /*key*/, auto value) {
        auto message = decode_row<channel_message>(value);
        auto& item = message.item;
        if (message.sequence <= received || !item || item->kind >= work_kind::charge) return;
        if (to_.front().mode.has_workers) item->effect_key = travelling_key(message);
        deliver(*item);
      });
    }
  }

  void move_timer(const old_shard& shard, std::string_view key, work_item item) {
    auto& w = shard_for(owner_in(key));
    // The key of one from level 3 depends on the old shard.
    if (w.mode.has_workers && w.mode.has_level_4) {
      item.effect_key = scheduled_key(shard.rows, shard.record, item);
    }
    w.batch.put(key, encode_fields(item));
    ++w.record.status.timers;
    if (item.kind >= work_kind::response) return;  // only a delayed message is charged
    charge(w, item);
    settle(w);
  }

  void move_effect(std::string_view key, std::string_view value) {
    const auto effect = decode_row<work_item>(value);
    auto& w = put_unique_row(effect.actor, key, value);
    add_to(w.record.status.effects, size_of(effect));
    w.record.status.last_effect_id = std::max(w.record.status.last_effect_id, effect.id);
    charge(w, effect);
    settle(w);
  }

  void move_undeclared_result(const effect_result& result) {
    auto& w = shard_for(result.effect.actor);
    require_new_row(result.effect.actor, row_key(row_kind::undeclared_result, result.effect.id));
    add_undeclared_result(w, result);
    settle(w);
  }

  /// An operator's command finds a dead letter by shard_of_id(). No actor knows these IDs.
  void renumber_dead_letters(shard_write& w) const {
    w.batch.scan(row_key(row_kind::dead_letter), {}, [&](auto key, auto value) {
      if (number_in(key) >= first_id_) return false;
      auto letter = decode_row<work_item>(value);
      letter.dead_letter_id = w.take_id();
      w.batch.erase(key);
      w.batch.put(row_key(row_kind::dead_letter, letter.dead_letter_id), encode_fields(letter));
      return true;
    });
  }

  // ---- idempotency keys ------------------------------------------------------------------------

  void move_expiry(std::string_view key, std::string_view value) {
    auto expiring = key;
    take_from_key(expiring, numbered_key_bytes);
    if (expiring.starts_with(static_cast<char>(row_kind::lane))) return;
    auto& w = put_row(owner_in(expiring), key, value);
    add_to(w.record.status.idempotency_keys, codec::field_reader(value).integer("bytes"));
    lower(w.record.next_expiry_ms, number_in(key));
  }

  static key_period& period_ending(shard_write& w, std::uint64_t end_ms) {
    auto& periods = w.record.key_periods;
    const auto at = std::ranges::lower_bound(periods, end_ms, {}, &key_period::end_ms);
    if (at != periods.end() && at->end_ms == end_ms) return *at;
    return *periods.insert(at, {.end_ms = end_ms, .id = w.take_id()});
  }

  void move_key_periods(const old_shard& shard) {
    for (const auto& old : shard.record.key_periods) {
      for_each_row(shard.rows, row_key(row_kind::period_key, old.id), [&](auto key, auto value) {
        const auto bytes = key.size() + value.size();
        take_from_key(key, numbered_key_bytes);
        auto slot = key;
        auto& w = to_[(take_u16(slot) * count_) >> 16U];  // as in shard_of()
        auto& period = period_ending(w, old.end_ms);
        w.batch.put(row_key(row_kind::period_key, period.id).append(key), value);
        add_to(period.keys, bytes);
        add_to(w.record.status.idempotency_keys, bytes);
      });
    }
  }

  const shard_limits limits_{};
  const std::vector<old_shard> from_;
  schema active_;
  const std::uint32_t count_;
  std::uint64_t first_id_ = 0;  ///< above every ID of the old shards
  std::deque<shard_write> to_;
  // By row key.
  std::map<std::string, type_options> options_;
  std::map<std::string, row_type_record> row_types_;
};

}  // namespace

error reshard(std::span<const state_view* const> from, std::span<state_batch* const> to,
              bool has_workers, std::uint64_t origin, codec::group_level level) {
  try {
    std::vector<old_shard> shards;
    shards.reserve(from.size());
    for (const auto* const rows : from) shards.push_back(read_old_shard(*rows));
    const auto schema_hash = shards.front().record.schema_hash;
    for (const auto& shard : shards) {
      if (shard.record.schema_hash == schema_hash) continue;
      throw std::runtime_error(
          "its shards were saved at different versions. Back it up again, or restore it with the "
          "same shard count, start it, and back that up");
    }
    if (schema_hash == 0) {
      // An app that has never started has nothing to keep, and stores its place with its schema.
      if (std::ranges::all_of(shards, &old_shard::is_unused)) return {};
      throw std::runtime_error("the saved group of that name is not an app");
    }
    resharding(std::move(shards), to, has_workers, origin, level).run();
    return {};
  } catch (const std::runtime_error& e) {
    return {error_code::refused, e.what(), {}};
  }
}

}  // namespace troupe::durable
