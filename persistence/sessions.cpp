// sessions: see the header. Records, all numbers in big-endian order; on disk: do not change.
//   "st"                        clock(8) count(8) due(8), and with measured time: term(8) stamp(8)
//   "ss" client(8)              ttl(8) used(8) due(8) acked(8) sequence(8)…
//                               or with slots: … acked(8) slots(2) filled(2) long_bytes(8)
//                               With an owner, either form follows 01 size(2) owner.
//   "so" owner                  count(8) of its sessions; absent while 0
//   "sa" client(8) sequence(8)  outcome(1) index(8) term(8), with outcome 6 code(2) reason(1), text
//                               With slots, the key has the sequence modulo their number.
//   "se" due(8) client(8)       nothing; when to look whether the session has expired
//
// A command must not cost a scan: a session's place in the order of expiry is moved only when its
// turn comes, and its record lists the answers that are stored. Scans over keys that are erased at
// the front, as an eager order would have them, step over every key that was ever erased.
#include "persistence/sessions.hpp"

#include <algorithm>
#include <utility>

#include "codec/invariant.hpp"
#include "codec/session_errors.hpp"
#include "persistence/big_endian.hpp"

namespace troupe::persistence {
namespace {

constexpr std::size_t field_bytes = sizeof(std::uint64_t);
constexpr std::string_view table_key = "st";
/// At one command; more than one a command, so that they never pile up.
constexpr std::size_t expired_at_once = 4;
/// The stored outcome of a rejection that has a code or a reason of its own.
constexpr char refused_with_code = 6;
/// No record that lists sequences has this size.
constexpr std::size_t record_with_slots_bytes = 5 * field_bytes + 2 * sizeof(std::uint16_t);
/// A record without an owner starts with its time to live, whose first byte is 0.
constexpr char owner_mark = 1;
/// An acknowledged answer up to this size stays in its slot until the next one overwrites it.
constexpr std::size_t short_answer_bytes_max = 256;

std::string key_of(std::string_view kind, std::uint64_t first) {
  std::string key(kind);
  append_big_endian(key, first);
  return key;
}

std::string key_of(std::string_view kind, std::uint64_t first, std::uint64_t second) {
  auto key = key_of(kind, first);
  append_big_endian(key, second);
  return key;
}

std::string count_key_of(std::string_view owner) {
  return std::string("so").append(owner);
}

std::uint64_t count_of(const state_batch& records, std::string_view owner) {
  const auto stored = records.get(count_key_of(owner));
  return stored && stored->size() == field_bytes ? read_big_endian<std::uint64_t>(*stored) : 0;
}

void put_count(state_batch& records, std::string_view owner, std::uint64_t count) {
  if (count == 0) {
    records.erase(count_key_of(owner));
    return;
  }
  std::string stored;
  append_big_endian(stored, count);
  records.put(count_key_of(owner), stored);
}

/// Removes the owner from the front of a session's record, if it has one.
std::optional<std::string> take_owner(std::string& record) {
  constexpr std::size_t start = 1 + sizeof(std::uint16_t);
  if (record.size() < start || record[0] != owner_mark) {
    return std::nullopt;
  }
  auto owner = record.substr(start, read_big_endian<std::uint16_t>(record, 1));
  record.erase(0, start + owner.size());
  return owner;
}

std::string encode_answer(const session_answer& a) {
  const bool has_code = a.how == session_answer::outcome::refused &&
                        (a.code != error_code::refused || a.reason != error_reason::unspecified);
  std::string out;
  out.reserve(3 * field_bytes + a.text.size());
  out.push_back(has_code ? refused_with_code : static_cast<char>(a.how));
  append_big_endian(out, a.index.value());
  append_big_endian(out, a.term.value());
  if (has_code) {
    append_big_endian(out, static_cast<std::uint16_t>(a.code));
    out.push_back(static_cast<char>(a.reason));
  }
  out += a.text;
  return out;
}

session_answer decode_answer(std::string_view record) {
  session_answer a;
  constexpr std::size_t fixed = 1 + 2 * field_bytes;
  const bool has_code = record.starts_with(refused_with_code);
  const auto text_start = fixed + (has_code ? sizeof(error_code) + sizeof(error_reason) : 0);
  if (record.size() < text_start) {
    return {session_answer::outcome::not_kept, "the stored answer is damaged", {}, {}};
  }
  a.how = static_cast<session_answer::outcome>(record[0]);
  a.index = raft::log_index{read_big_endian<std::uint64_t>(record, 1)};
  a.term = raft::term{read_big_endian<std::uint64_t>(record, 1 + field_bytes)};
  if (has_code) {
    a.how = session_answer::outcome::refused;
    a.code = static_cast<error_code>(read_big_endian<std::uint16_t>(record, fixed));
    a.reason = static_cast<error_reason>(record[fixed + sizeof(error_code)]);
  }
  a.text = record.substr(text_start);
  return a;
}

/// 0 for a short answer.
std::uint64_t long_bytes_of(const session_answer& a) {
  return a.text.size() > short_answer_bytes_max ? a.text.size() : 0;
}

session_answer limited(const std::string& what, std::uint64_t found, std::uint64_t max) {
  return {session_answer::outcome::limited,
          what + " " + std::to_string(found) + ", at most " + std::to_string(max),
          {},
          {}};
}

}  // namespace

std::uint64_t sessions::record::expires_ms() const {
  return used_ms + std::min(ttl_ms, UINT64_MAX - used_ms);
}

bool sessions::record::has_answer(std::uint64_t sequence) const {
  if (slots != 0) {
    return sequence >= acked && sequence - acked < filled;
  }
  return std::ranges::find(sequences, sequence) != sequences.end();
}

std::uint64_t sessions::record::row_of(std::uint64_t sequence) const {
  return slots != 0 ? sequence % slots : sequence;
}

// ---- records -----------------------------------------------------------------------------------

sessions::table sessions::read_table() {
  if (table_) {
    return *table_;
  }
  table t;
  const auto stored = records_.get(table_key);
  const auto numbers = stored ? stored->size() / field_bytes : 0;
  if (numbers >= 3) {
    t.clock.now_ms = read_big_endian<std::uint64_t>(*stored);
    t.count = read_big_endian<std::uint64_t>(*stored, field_bytes);
    t.due_ms = read_big_endian<std::uint64_t>(*stored, 2 * field_bytes);
  }
  if (numbers >= 5) {
    t.clock.term = raft::term{read_big_endian<std::uint64_t>(*stored, 3 * field_bytes)};
    t.clock.stamp_ms = read_big_endian<std::uint64_t>(*stored, 4 * field_bytes);
  }
  return table_.emplace(t);
}

void sessions::put(const table& t) {
  table_ = t;
  has_table_changed_ = true;
}

void sessions::store(const table& t) {
  std::string stored;
  for (const auto n : {t.clock.now_ms, t.count, t.due_ms}) {
    append_big_endian(stored, n);
  }
  if (rule_ == time_rule::measured) {
    append_big_endian(stored, t.clock.term.value());
    append_big_endian(stored, t.clock.stamp_ms);
  }
  records_.put(table_key, stored);
}

sessions::record* sessions::find(std::uint64_t client) {
  if (const auto known = used_.find(client); known != used_.end()) {
    return &known->second;
  }
  auto stored = records_.get(key_of("ss", client));
  auto owner = stored ? take_owner(*stored) : std::nullopt;
  if (!stored || stored->size() < 4 * field_bytes) {
    return nullptr;
  }
  const bool has_slots = stored->size() == record_with_slots_bytes;
  if (!has_slots && stored->size() % field_bytes != 0) {
    return nullptr;
  }
  const auto number = [&](std::size_t i) {
    return read_big_endian<std::uint64_t>(*stored, i * field_bytes);
  };
  record r{number(0), number(1), number(2), number(3), {}};
  r.owner = std::move(owner);
  if (has_slots) {
    r.slots = read_big_endian<std::uint16_t>(*stored, 4 * field_bytes);
    r.filled = read_big_endian<std::uint16_t>(*stored, 4 * field_bytes + sizeof(std::uint16_t));
    r.long_bytes = read_big_endian<std::uint64_t>(*stored, stored->size() - field_bytes);
  } else {
    for (std::size_t i = 4; i < stored->size() / field_bytes; ++i) {
      r.sequences.push_back(number(i));
    }
  }
  return &used_.emplace(client, std::move(r)).first->second;
}

void sessions::store(std::uint64_t client, const record& r) {
  std::string stored;
  if (r.owner) {
    stored.push_back(owner_mark);
    append_big_endian(stored, static_cast<std::uint16_t>(r.owner->size()));
    stored += *r.owner;
  }
  for (const auto n : {r.ttl_ms, r.used_ms, r.due_ms, r.acked}) {
    append_big_endian(stored, n);
  }
  for (const auto sequence : r.sequences) {
    append_big_endian(stored, sequence);
  }
  if (r.slots != 0) {
    append_big_endian(stored, static_cast<std::uint16_t>(r.slots));
    append_big_endian(stored, static_cast<std::uint16_t>(r.filled));
    append_big_endian(stored, r.long_bytes);
  }
  records_.put(key_of("ss", client), stored);
}

/// The ring grows only when it is full, so a session has about as many rows as commands in flight.
void sessions::double_slots(std::uint64_t client, record& r) {
  for (std::uint64_t i = 0; i < r.filled; ++i) {
    const auto slot = (r.acked + i) % (2 * r.slots);
    if (slot < r.slots) {
      continue;
    }
    const auto from = key_of("sa", client, slot - r.slots);
    records_.put(key_of("sa", client, slot), records_.get(from).value_or(""));
    records_.erase(from);
  }
  r.slots *= 2;
}

void sessions::flush() {
  if (table_ && has_table_changed_) {
    store(*table_);
  }
  for (const auto& [client, r] : used_) {
    store(client, r);
  }
  table_.reset();
  has_table_changed_ = false;
  used_.clear();
}

// ---- forgetting --------------------------------------------------------------------------------

void sessions::forget_answers(std::uint64_t client, record& r, std::uint64_t below) {
  if (below <= r.acked) {
    return;
  }
  const auto freed_slots = std::min(below - r.acked, r.filled);
  for (std::uint64_t i = 0; i < freed_slots && r.long_bytes > 0; ++i) {
    const auto key = key_of("sa", client, r.row_of(r.acked + i));
    if (const auto bytes = long_bytes_of(decode_answer(records_.get(key).value_or("")))) {
      records_.erase(key);
      r.long_bytes -= std::min(bytes, r.long_bytes);
    }
  }
  r.filled -= freed_slots;
  std::erase_if(r.sequences, [&](std::uint64_t sequence) {
    if (sequence >= below) {
      return false;
    }
    records_.erase(key_of("sa", client, sequence));
    return true;
  });
  r.acked = below;
}

void sessions::forget_session(std::uint64_t client, const record& r, table& t) {
  for (const auto sequence : r.sequences) {
    records_.erase(key_of("sa", client, sequence));
  }
  for (std::uint64_t slot = 0; slot < r.slots; ++slot) {
    records_.erase(key_of("sa", client, slot));
  }
  records_.erase(key_of("se", r.due_ms, client));
  records_.erase(key_of("ss", client));
  if (r.owner) {
    put_count(records_, *r.owner, std::max<std::uint64_t>(count_of(records_, *r.owner), 1) - 1);
  }
  used_.erase(client);
  --t.count;
}

void sessions::expire(table& t) {
  if (t.due_ms >= t.clock.now_ms) {
    return;
  }
  struct place {
    std::uint64_t due_ms;
    std::uint64_t client;
  };
  std::vector<place> due;
  auto next_ms = UINT64_MAX;
  records_.scan("se", key_of("se", t.due_ms), [&](std::string_view key, std::string_view) {
    const place p{read_big_endian<std::uint64_t>(key, 2),
                  read_big_endian<std::uint64_t>(key, 2 + field_bytes)};
    if (p.due_ms >= t.clock.now_ms || due.size() == expired_at_once) {
      next_ms = p.due_ms;
      return false;
    }
    due.push_back(p);
    return true;
  });
  for (const auto& p : due) {
    auto* const r = find(p.client);
    records_.erase(key_of("se", p.due_ms, p.client));
    if (r != nullptr && r->expires_ms() < t.clock.now_ms) {
      forget_session(p.client, *r, t);
    } else if (r != nullptr) {
      // It was used since. A slow session would keep acknowledged answers for as long as it takes
      // to go round its slots, and they may hold data that a user has deleted.
      for (auto i = r->filled; i < r->slots; ++i) {
        records_.erase(key_of("sa", p.client, r->row_of(r->acked + i)));
      }
      r->due_ms = r->expires_ms();
      records_.put(key_of("se", r->due_ms, p.client), {});
      next_ms = std::min(next_ms, r->due_ms);
    }
  }
  t.due_ms = next_ms;
}

// ---- commands ----------------------------------------------------------------------------------

session_answer sessions::open(const codec::session_header& h, raft::log_index index,
                              raft::term term, std::optional<std::string_view> owner) {
  auto t = read_table();
  t.clock = advanced(t.clock, rule_, term, h.stamp_ms);
  expire(t);
  const auto owned = owner ? count_of(records_, *owner) : 0;
  const auto reserve = owner && owned < limits_.owner_share ? limits_.sessions_reserve : 0;
  if (t.count >= limits_.sessions_max + reserve) {
    put(t);
    return limited("sessions of the group:", t.count, limits_.sessions_max + reserve);
  }
  record fresh;
  fresh.ttl_ms = std::clamp(h.ttl_ms, limits_.ttl_ms_min, limits_.ttl_ms_max);
  fresh.used_ms = t.clock.now_ms;
  fresh.due_ms = fresh.expires_ms();
  fresh.acked = 1;
  if (owner) {
    fresh.owner.emplace(*owner);
    put_count(records_, *owner, owned + 1);
  }
  std::string granted;
  if (h.acked == codec::session_slots_max) {
    fresh.slots = 1;
    append_big_endian(granted, codec::session_slots_max);
  }
  used_.insert_or_assign(index.value(), fresh);
  records_.put(key_of("se", fresh.due_ms, index.value()), {});
  ++t.count;
  t.due_ms = std::min(t.due_ms, fresh.due_ms);
  put(t);
  return {session_answer::outcome::applied, std::move(granted), index, term};
}

session_decision sessions::begin(const codec::session_header& h, raft::term term,
                                 std::string_view caller) {
  const auto before = read_table();
  auto t = before;
  t.clock = advanced(t.clock, rule_, term, h.stamp_ms);
  auto decided = decide(h, caller, t);
  if (t != before) {
    put(t);
  }
  return decided;
}

session_decision sessions::decide(const codec::session_header& h, std::string_view caller,
                                  table& t) {
  using outcome = session_answer::outcome;
  // This session first: using it in time keeps it, however many others expire.
  auto* r = find(h.client);
  if (r != nullptr && r->owner && *r->owner != caller) {
    r = nullptr;
  }
  if (r != nullptr && r->expires_ms() < t.clock.now_ms) {
    forget_session(h.client, *r, t);
    r = nullptr;
  }
  if (r != nullptr) {
    r->used_ms = t.clock.now_ms;
    forget_answers(h.client, *r, h.acked);
  }
  expire(t);
  if (r == nullptr) {
    return session_answer{outcome::expired,
                          codec::unknown_session_message(h.client),
                          {},
                          {},
                          error_code::refused,
                          error_reason::unknown_session};
  }
  const bool is_stored = r->has_answer(h.sequence);
  const bool is_ordered = h.ttl_ms == codec::session_in_order || r->slots != 0;
  // An acknowledged predecessor was applied or never will be, so it cannot follow this command.
  // The client sends an early command again when it can acknowledge all, which also makes room.
  if (is_ordered && !is_stored && h.sequence > r->acked &&
      (!r->has_answer(h.sequence - 1) || r->long_bytes >= limits_.slot_bytes_max)) {
    return session_answer{outcome::limited,
                          std::string(codec::session_out_of_order),
                          {},
                          {},
                          error_code::refused,
                          error_reason::out_of_order};
  }
  const auto answers = r->slots != 0 ? r->filled : r->sequences.size();
  const auto answers_max = r->slots != 0 ? codec::session_slots_max : limits_.unacknowledged_max;
  if (!is_stored && h.sequence >= r->acked && answers < answers_max) {
    applying_ = h.client;
    return apply_command{};
  }
  if (is_stored) {
    return decode_answer(records_.get(key_of("sa", h.client, r->row_of(h.sequence))).value_or(""));
  }
  if (h.sequence < r->acked) {
    return session_answer{outcome::too_late,
                          "sequence " + std::to_string(h.sequence) + " was acknowledged before",
                          {},
                          {}};
  }
  return limited("unacknowledged answers of the session:", answers, answers_max);
}

void sessions::remember(const codec::session_header& h, session_answer answer) {
  auto* const r = std::exchange(applying_, 0) == h.client ? find(h.client) : nullptr;
  if (r == nullptr) {
    codec::broken_invariant("an answer to a command that was not to be applied");
  }
  const bool is_too_long = answer.text.size() > limits_.answer_bytes_max;
  if (is_too_long && answer.how == session_answer::outcome::refused) {
    answer.text.resize(limits_.answer_bytes_max);  // the beginning of a reason is a reason
  } else if (is_too_long) {
    answer.how = session_answer::outcome::not_kept;
    answer.text = std::string(codec::applied_without_reply) + "; its answer of " +
                  std::to_string(answer.text.size()) +
                  " bytes is not kept for a second time, at most " +
                  std::to_string(limits_.answer_bytes_max);
  }
  if (r->slots == 0) {
    r->sequences.push_back(h.sequence);
  } else {
    if (r->filled == r->slots) {
      double_slots(h.client, *r);
    }
    ++r->filled;
    r->long_bytes += long_bytes_of(answer);
  }
  records_.put(key_of("sa", h.client, r->row_of(h.sequence)), encode_answer(answer));
}

}  // namespace troupe::persistence
