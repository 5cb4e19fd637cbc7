#include "processors/kv/store.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "codec/applied_level.hpp"
#include "durable/shard/queues/event_log.hpp"
#include "processors/kv/store_write.hpp"

namespace troupe::processors::kv {
namespace {

/// The event without the changes of other keys.
std::string watched_changes(const std::string& encoded, const watched_keys& watched) {
  auto found = decode_event(encoded);
  if (!found) throw std::runtime_error("an event is corrupt: " + found.error().message);
  const auto removed = std::erase_if(
      found->changes, [&watched](const change& one) { return !watched.contains(one.key); });
  return removed == 0 ? encoded : encode(*found);
}

reply poll_events(const state_view& view, const durable::poll_query& poll, event_cache& events) {
  const auto& watched = poll.actor;
  const bool is_key = watched.type == durable::key_watch;
  if (!is_key && watched.type != durable::prefix_watch) {
    return durable::failed_reply(error_code::invalid_argument,
                                 "'kv' is the key-value store, not an app");
  }
  if (watched.key.size() > key_bytes_max || (is_key && watched.key.empty())) {
    return durable::failed_reply(error_code::invalid_argument,
                                 watched.type + ": has " + std::to_string(watched.key.size()) +
                                     " bytes, not " + (is_key ? "1" : "0") + " to " +
                                     std::to_string(key_bytes_max));
  }
  const auto stored = load_store(view);
  const auto& shard = stored.shard;
  // The host starts the recording before it sends a poll, so a restore has just stopped it.
  if (!is_recording(shard.cursor)) {
    return durable::failed_reply(error_code::no_leader, "the store records no events yet");
  }
  const watched_keys keys{watched.key, is_key};
  durable::poll_reply out{.cursor = shard.cursor};
  if (!poll.after) return reply::ok(durable::encode_reply(out));
  const auto from = std::max<std::uint64_t>(poll.after->event, 1);
  out.is_expired =
      !durable::is_in_history(view, shard, *poll.after) || from < durable::oldest_event(shard);
  std::size_t bytes = 0;
  const auto add = [&](std::uint64_t number, const std::string& encoded) {
    auto after = shard.cursor;
    after.event = number + 1;
    out.events.push_back({watched_changes(encoded, keys), after});
    bytes += out.events.back().value.size();
    if (out.events.size() < poll.limit && bytes < durable::poll_bytes_max) return true;
    out.cursor = after;
    return false;
  };
  if (!out.is_expired) events.find(view, stored, from, keys, add);
  return reply::ok(durable::encode_reply(out));
}

}  // namespace

reply store::apply(const troupe::command& entry, state_batch& batch) {
  if (durable::operation_of(entry.data.view())) {
    // Without a stamp or below its level it passed no gate, as under an older leader, and must be
    // rejected in the words of an older node.
    const auto sent = durable::decode_command(entry.data.view());
    if (sent && sent->stamp.time_ms != 0 &&
        codec::applied_level() >= durable::level_of(sent->command)) {
      store_write current(entry, batch, limits_);
      auto replied = current.run(*sent);
      remember(current);
      return replied;
    }
  }
  auto replied = plain_.apply(entry, batch);
  if (replied.success && (is_recording_ || (status_.timers != 0 && is_erase(entry.data.view())))) {
    after_plain(entry, replied, batch);
  }
  return replied;
}

bool store::frees_space(std::string_view request) const {
  if (!durable::operation_of(request)) return is_erase(request);
  const auto sent = durable::decode_command(request);
  const auto* const call = sent ? std::get_if<durable::call_command>(&sent->command) : nullptr;
  if (call == nullptr || call->name != transaction_call) return false;
  const auto wanted = decode_transaction(call->message);
  const auto has = [&wanted](step_kind kind) {
    return std::ranges::count(wanted->then, kind, &step::kind) > 0 ||
           std::ranges::count(wanted->otherwise, kind, &step::kind) > 0;
  };
  return wanted && has(step_kind::erase) && !has(step_kind::put);
}

void store::after_plain(const troupe::command& entry, const reply& replied, state_batch& batch) {
  const auto sent = decode_command(entry.data.view());
  const auto effect = decode_write_reply(replied.data);
  const auto* const written = std::get_if<put>(&*sent);
  if (!effect->swapped || (written == nullptr && !effect->existed)) return;
  store_write current(entry, batch, limits_);
  if (written != nullptr) {
    current.after_put(*written);
  } else {
    current.after_erase(std::get<erase>(*sent).key);
  }
  remember(current);
}

void store::remember(store_write& finished) {
  if (!finished.has_written()) return;
  is_recording_ = is_recording(finished.cursor());
  if (const auto* const changed = finished.status()) status_ = *changed;
  if (!uncommitted_) uncommitted_.emplace();
  uncommitted_->cursor = finished.cursor();
  for (auto& one : finished.recorded().changes) uncommitted_->keys.push_back(std::move(one.key));
}

reply store::query(std::string_view request, const state_view& view) const {
  if (!durable::operation_of(request)) return plain_.query(request, view);
  const auto sent = durable::decode_query(request);
  if (!sent) return durable::failed_reply(sent.error());
  if (const auto* poll = std::get_if<durable::poll_query>(&*sent)) {
    return poll_events(view, *poll, events_);
  }
  if (std::holds_alternative<durable::status_query>(*sent)) {
    return reply::ok(durable::encode_reply(load_store(view).shard.status));
  }
  const auto* const read = std::get_if<durable::actor_query>(&*sent);
  if (read == nullptr || read->actor != store_address || !is_range(read->message)) {
    return durable::failed_reply(error_code::invalid_argument,
                                 "'kv' is the key-value store, not an app");
  }
  auto replied = plain_.query(read->message, view);
  if (!replied.success) return replied;
  return reply::ok(durable::encode_reply(durable::call_reply{.value = std::move(replied.data)}));
}

bool store::query_may_scan(std::string_view request) const {
  if (!durable::operation_of(request)) return plain_.query_may_scan(request);
  const auto sent = durable::decode_query(request);
  const auto* const read = sent ? std::get_if<durable::actor_query>(&*sent) : nullptr;
  return read == nullptr || plain_.query_may_scan(read->message);
}

void store::loaded(const state_view& view) {
  const auto stored = load_store(view).shard;
  is_recording_ = is_recording(stored.cursor);
  status_ = stored.status;
  uncommitted_.reset();
  events_.invalidate();  // a snapshot may have replaced wrong data of the same epoch
  listener_.committed({.status = stored.status, .cursor = stored.cursor, .is_reloaded = true});
}

void store::committed() {
  auto done = std::exchange(uncommitted_, std::nullopt);
  if (!done) return;
  done->status = status_;
  listener_.committed(*done);
}

}  // namespace troupe::processors::kv
