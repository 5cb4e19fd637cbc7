#include "processors/kv/key_value.hpp"

#include <typeinfo>
#include <utility>

#include "processors/kv/messages.hpp"
#include "processors/kv/records.hpp"
#include "processors/kv/store.hpp"
#include "processors/refusals.hpp"

namespace troupe::processors {

namespace {

using kv::decode_record;
using kv::state_key;

bool holds(const kv::condition& c, raft::log_index present) {
  switch (c.kind) {
    case kv::condition_kind::none:
      return true;
    case kv::condition_kind::absent:
      return present.is_none();
    case kv::condition_kind::exists:
      return !present.is_none();
    case kv::condition_kind::version:
      return !present.is_none() && present == c.version;
  }
  return false;
}

reply unreadable_record() {
  return rejection(error_reason::unsupported, "kv: a stored record has an unknown form");
}

reply answer(const kv::get& q, const persistence::state_view& view) {
  const auto stored = view.get(state_key(q.key));
  if (!stored) return reply::ok(kv::encode(kv::get_reply{}));
  const auto found = decode_record(*stored);
  if (!found) return unreadable_record();
  return reply::ok(kv::encode(kv::get_reply{true, found->version, found->value}));
}

reply answer(const kv::list& q, const persistence::state_view& view) {
  kv::page page;
  try {
    page = kv::read_page(view, {std::string(q.prefix), std::string(q.from), q.limit});
  } catch (const kv::unknown_record&) {
    return unreadable_record();
  }
  kv::list_reply out;
  out.items.reserve(page.entries.size());
  for (const auto& i : page.entries) out.items.push_back({i.key, i.version, i.value});
  if (page.next) out.next = *page.next;
  return reply::ok(kv::encode(out));
}

}  // namespace

reply key_value::apply(const command& entry, persistence::state_batch& batch) {
  const auto decoded = kv::decode_command(entry.data.view());
  if (!decoded) return rejection(error_reason::unsupported, "kv: " + decoded.error().what);
  const auto& [key, condition] =
      std::visit([](const auto& c) { return std::pair(c.key, c.condition); }, *decoded);

  const auto* put = std::get_if<kv::put>(&*decoded);
  raft::log_index present;
  // A put without a condition need not know what it replaces: reading costs more than writing.
  const bool is_blind = put != nullptr && condition.kind == kv::condition_kind::none;
  if (const auto stored = is_blind ? std::nullopt : batch.get(state_key(key))) {
    const auto found = decode_record(*stored);
    if (!found) return unreadable_record();
    present = found->version;
  }
  const bool existed = !present.is_none();
  if (!holds(condition, present)) {
    return reply::ok(kv::encode(kv::write_reply{false, existed, present}));
  }

  if (put != nullptr) {
    kv::put_record(batch, key, {entry.index, put->value});
    return reply::ok(kv::encode(kv::write_reply{true, existed, entry.index}));
  }
  if (existed) batch.erase(state_key(key));
  return reply::ok(kv::encode(kv::write_reply{true, existed, raft::log_index{}}));
}

reply key_value::query(std::string_view request, const persistence::state_view& view) const {
  if (kv::is_range(request)) {
    const auto wanted = kv::decode_range(request);
    if (wanted) return reply::ok(kv::encode(kv::read_page(view, *wanted)));
    auto rejected = reply::refused(wanted.error().message);
    rejected.code = wanted.error().code;
    return rejected;
  }
  const auto decoded = kv::decode_query(request);
  if (!decoded) return rejection(error_reason::unsupported, "kv: " + decoded.error().what);
  return std::visit([&](const auto& q) { return answer(q, view); }, *decoded);
}

bool key_value::query_may_scan(std::string_view request) const {
  if (!kv::is_range(request)) return kv::is_list(request);
  const auto wanted = kv::decode_range(request);
  return wanted && !wanted->is_key;
}

std::optional<error> key_value::add_with_gate(node& to) {
  // A subclass may keep its own rows, or rely on seeing every write.
  if (typeid(*this) != typeid(key_value)) return std::nullopt;
  return durable::add_store(to, group(), [](durable::store_listener& listener) {
    return std::make_unique<kv::store>(listener);
  });
}

}  // namespace troupe::processors
