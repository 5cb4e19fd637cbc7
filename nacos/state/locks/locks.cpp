#include "nacos/state/locks/locks.hpp"

#include <algorithm>
#include <deque>
#include <optional>
#include <utility>
#include <vector>

#include "codec/applied_level.hpp"
#include "codec/feature.hpp"
#include "nacos/state/locks/owned_lock.hpp"
#include "processors/fixed_width.hpp"

namespace troupe::processors {

namespace {

// On disk: do not change. Every number has 8 bytes, big-endian.
//   'c'              → locks held, last fence
//   'l' name         → expiry in ms since the epoch, connection, NUL, address
//   'u' until, name  → empty; an index of the locks by expiry
// The name of an owned lock begins with NUL and 'r' (reentrant) or 'n'; its expiry is followed by
// the record of owned_lock.hpp.
constexpr std::string_view counters_key = "c";
constexpr char lock_space = 'l';
constexpr char until_space = 'u';
constexpr char text_end = '\0';

/// Each command removes up to this many expired locks, so cleanup outpaces acquisition.
constexpr std::size_t forgotten_at_once = 4;

struct lock_counters {
  std::uint64_t held = 0;
  std::uint64_t last_fence = 0;
};

struct held_lock {
  std::uint64_t until_ms = 0;
  std::string connection;
  std::string address;

  [[nodiscard]] bool is_of(const locks::holder& who) const {
    return connection == who.connection || address == who.address;
  }
};

std::string lock_key(std::string_view name) {
  return std::string(1, lock_space).append(name);
}

std::string until_key(std::uint64_t until_ms, std::string_view name) {
  std::string key(1, until_space);
  append_fixed(key, until_ms);
  return key.append(name);
}

lock_counters read_lock_counters(const persistence::state_view& view) {
  const auto stored = view.get(counters_key);
  if (!stored || stored->size() != 2 * fixed_bytes) return {};
  return {read_fixed(*stored), read_fixed(std::string_view(*stored).substr(fixed_bytes))};
}

void write_lock_counters(persistence::state_batch& batch, const lock_counters& c) {
  std::string out;
  append_fixed(out, c.held);
  append_fixed(out, c.last_fence);
  batch.put(counters_key, out);
}

std::optional<held_lock> read_lock(const persistence::state_view& view, std::string_view name) {
  const auto stored = view.get(lock_key(name));
  if (!stored || stored->size() <= fixed_bytes) return std::nullopt;
  const auto texts = std::string_view(*stored).substr(fixed_bytes);
  const auto end = texts.find(text_end);
  return held_lock{read_fixed(*stored), std::string(texts.substr(0, end)),
                   std::string(texts.substr(end + 1))};
}

std::string stored_name(const locks::owned_name& lock) {
  return std::string{text_end, lock.is_reentrant ? 'r' : 'n'} + lock.name;
}

/// The result points into `stored`.
locks::owned_lock owned_lock_in(const std::optional<std::string>& stored) {
  if (!stored || stored->size() <= fixed_bytes) return {};
  return locks::decode_owned_lock(read_fixed(*stored),
                                  std::string_view(*stored).substr(fixed_bytes));
}

void store_lock(persistence::state_batch& batch, lock_counters& c, std::uint64_t until_ms,
                std::string_view name, std::string_view rest) {
  std::string record;
  append_fixed(record, until_ms);
  batch.put(lock_key(name), record.append(rest));
  batch.put(until_key(until_ms, name), {});
  ++c.held;
}

std::string holder_record(const locks::holder& by) {
  return std::string(by.connection).append(1, text_end).append(by.address);
}

void free_lock(persistence::state_batch& batch, lock_counters& c, std::uint64_t until_ms,
               std::string_view name) {
  batch.erase(lock_key(name));
  batch.erase(until_key(until_ms, name));
  --c.held;
}

void forget_some(persistence::state_batch& batch, lock_counters& c, std::uint64_t now_ms) {
  std::vector<std::pair<std::uint64_t, std::string>> expired;
  batch.scan(std::string(1, until_space), {}, [&](std::string_view key, std::string_view) {
    const auto until_ms = read_fixed(key.substr(1));
    if (until_ms > now_ms || expired.size() == forgotten_at_once) return false;
    expired.emplace_back(until_ms, key.substr(1 + fixed_bytes));
    return true;
  });
  for (const auto& [until_ms, name] : expired) free_lock(batch, c, until_ms, name);
}

/// Makes the entry's index the next fence. A restore or a rescue sets the state back, but it moves
/// the index forward.
void advance_fence(persistence::state_batch& batch, const command& entry) {
  if (!codec::supports(codec::applied_level(), codec::feature::index_fences)) return;
  auto counters = read_lock_counters(batch);
  counters.last_fence = std::max(counters.last_fence, previous(entry.index).value());
  write_lock_counters(batch, counters);
}

}  // namespace

locks::reply lock_table::perform(const locks::acquire& c, persistence::state_batch& batch) const {
  const auto now_ms = c.stamp.proposer_ms;
  auto counters = read_lock_counters(batch);
  forget_some(batch, counters, now_ms);
  const auto current = read_lock(batch, c.name);
  const bool is_free = !current || current->until_ms <= now_ms;
  if (current && is_free) free_lock(batch, counters, current->until_ms, c.name);
  if (!is_free || counters.held >= locks_max_) {
    write_lock_counters(batch, counters);
    return {};
  }
  store_lock(batch, counters, now_ms + c.held_ms, c.name, holder_record(c.by));
  ++counters.last_fence;
  write_lock_counters(batch, counters);
  return {true, counters.last_fence};
}

locks::reply lock_table::perform(const locks::release& c, persistence::state_batch& batch) const {
  const auto current = read_lock(batch, c.name);
  if (!current) return {};
  const bool is_expired = current->until_ms <= c.stamp.proposer_ms;
  // A client whose lock expired must not release it after another client has acquired it.
  if (!is_expired && !current->is_of(c.by)) return {};
  auto counters = read_lock_counters(batch);
  free_lock(batch, counters, current->until_ms, c.name);
  write_lock_counters(batch, counters);
  return {!is_expired, 0};
}

locks::reply lock_table::perform(const locks::renew& c, persistence::state_batch& batch) {
  const auto now_ms = c.stamp.proposer_ms;
  const auto current = read_lock(batch, c.name);
  if (!current || current->until_ms <= now_ms || !current->is_of(c.by)) return {};
  auto counters = read_lock_counters(batch);
  free_lock(batch, counters, current->until_ms, c.name);
  store_lock(batch, counters, now_ms + c.held_ms, c.name,
             holder_record({current->connection, current->address}));
  return {true, 0};
}

locks::owned_reply lock_table::perform(const locks::owned_command& c,
                                       persistence::state_batch& batch) {
  auto counters = read_lock_counters(batch);
  forget_some(batch, counters, c.stamp.proposer_ms);
  const auto name = stored_name(c.lock);
  const auto stored = batch.get(lock_key(name));
  auto lock = owned_lock_in(stored);
  locks::owned_reply out;
  if (stored || counters.held < locks_max_) {
    if (stored) free_lock(batch, counters, lock.until_ms, name);
    const auto owner_before = lock.owner;
    out = lock.perform(c, counters.last_fence);
    if (!lock.owner.empty()) store_lock(batch, counters, lock.until_ms, name, locks::encode(lock));
    if (lock.is_reserved() && lock.owner != owner_before) has_passed_on_ = true;
  }
  write_lock_counters(batch, counters);
  return out;
}

void lock_table::committed() {
  if (has_passed_on_.exchange(false) && passed_on_) passed_on_();
}

troupe::reply lock_table::apply(const command& entry, persistence::state_batch& batch) {
  const auto decoded = locks::decode_command(entry.data.view());
  if (!decoded) return troupe::reply::refused("locks: " + decoded.error().what);
  return std::visit(
      [&](const auto& c) {
        if (auto answered = recent_.answer(batch, c.stamp)) {
          return troupe::reply::ok(std::move(*answered));
        }
        advance_fence(batch, entry);
        auto answer = locks::encode(perform(c, batch));
        recent_.remember(batch, c.stamp, answer);
        return troupe::reply::ok(std::move(answer));
      },
      *decoded);
}

troupe::reply lock_table::query(std::string_view request,
                                const persistence::state_view& view) const {
  const auto asked = locks::decode_query(request);
  if (!asked) return troupe::reply::refused("locks: " + asked.error().what);
  std::deque<std::optional<std::string>> records;  // the reply points into them
  locks::availability_reply out;
  for (const auto& name : asked->locks) {
    const auto& stored = records.emplace_back(view.get(lock_key(stored_name(name))));
    out.locks.push_back(owned_lock_in(stored).availability_at(asked->now_ms));
  }
  return troupe::reply::ok(locks::encode(out));
}

}  // namespace troupe::processors
