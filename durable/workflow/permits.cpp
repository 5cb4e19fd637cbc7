#include "durable/workflow/permits.hpp"

#include <algorithm>
#include <utility>

#include "codec/feature.hpp"
#include "durable/api/define_actor.hpp"
#include "durable/ownership.hpp"
#include "durable/rate_limit.hpp"
#include "durable/workflow/permit_turns.hpp"
#include "durable/workflow/permit_uses.hpp"

namespace troupe::durable {

struct permit_request {
  std::string type{};
  std::string key{};
  run_note note{};
  bool is_granted = false;
  std::uint64_t place = 0;  ///< in the queue of level 4, until then
  TROUPE_NAMED_FIELDS(permit_request, "troupe_permit", "type", type, "key", key, "note", note,
                      "is_granted", is_granted, "place", place)
};

namespace {

/// A permit_request for each holder.
constexpr std::string_view requests_table = "requests";
/// By place, the key of a request that has waited since level 4.
constexpr std::string_view permit_queue_table = "queue";
// How many requests one handler looks at. With the longest keys, it must write less than 4 MiB.
constexpr std::size_t level_4_permit_places_max = 1000;
constexpr std::size_t permit_places_max = 256;

/// Neither a type nor a tag has a slash.
std::string holder_key(const actor_address& run, const run_note& note) {
  return run.type + '/' + note.tag + '/' + run.key;
}

std::optional<permit_request> find_request(const context_backend& backend, std::string_view key) {
  const auto row = backend.get_row(requests_table, key);
  if (!row) return std::nullopt;
  return decode_or_fail<permit_request>("the request for a permit", *row);
}

bool has_waiting_requests(const permit_state& state, context_backend& backend) {
  return state.first < state.next || !permit_turns(backend).empty();
}

/// Nullopt for the place of a request that was withdrawn.
std::optional<std::string> take_next_holder(permit_state& state, context_backend& backend) {
  if (state.first == state.next) return permit_turns(backend).pop();
  const auto place = std::to_string(state.first++);
  auto key = backend.get_row(permit_queue_table, place);
  if (key) backend.erase_row(permit_queue_table, place);
  return key;
}

/// 0 unless the limit is a rate.
std::uint32_t own_period_ms(const context_backend& backend) {
  return backend.supports(codec::feature::rates) ? rate_period_ms(backend.key()) : 0;
}

/// While no request waits, a rate only needs to wake once, to delete itself. After `reset-time`,
/// its first use may end last.
void set_rate_timer(const permit_state& state, context_backend& backend) {
  const permit_uses uses(backend);
  if (uses.empty()) return;
  auto due_ms = uses.first_end_ms();
  if (!has_waiting_requests(state, backend)) due_ms = std::max(due_ms, uses.last_end_ms());
  backend.set_timer(release_name, due_ms, {.name = std::string(release_name)},
                    encode_value(run_note{}));
}

bool grant_permits(permit_state& state, context_backend& backend, const permit_sender& grant) {
  const bool is_rate = own_period_ms(backend) != 0;
  if (is_rate) state.held -= permit_uses(backend).remove_ended();
  auto left = backend.supports(codec::feature::permit_queues) ? permit_places_max
                                                              : level_4_permit_places_max;
  for (; state.held < state.max && has_waiting_requests(state, backend); --left) {
    if (left == 0) return true;
    const auto key = take_next_holder(state, backend);
    auto request = key ? find_request(backend, *key) : std::nullopt;
    if (!request) continue;
    request->is_granted = true;
    ++state.held;
    backend.put_row(requests_table, *key, encode_value(*request));
    grant({request->type, request->key}, request->note);
  }
  if (is_rate) set_rate_timer(state, backend);
  if (state.held == 0 && !has_waiting_requests(state, backend)) backend.destroy();
  return false;
}

}  // namespace

bool acquire_permit(permit_state& state, context_backend& backend, const run_note& asked,
                    const permit_sender& grant) {
  const bool is_retry = (asked.max & retry_request_bit) != 0;
  const run_note note{asked.tag, asked.number, asked.max & ~retry_request_bit};
  const auto* const run = backend.sender();
  if (run == nullptr || note.max == 0) return false;
  const auto key = holder_key(*run, note);
  auto request = find_request(backend, key);
  if (!request) {
    request = permit_request{run->type, run->key};
    if (!backend.supports(codec::feature::permit_queues)) {
      request->place = state.next++;
      backend.put_row(permit_queue_table, std::to_string(request->place), key);
    } else if (state.held < note.max && !has_waiting_requests(state, backend)) {
      request->is_granted = true;
      ++state.held;
    } else if (is_retry) {
      permit_turns(backend).add_retry(key);
    } else {
      permit_turns(backend).add(run->type, tenant_of(backend.active_schema(), *run), key);
    }
  }
  request->note = note;
  backend.put_row(requests_table, key, encode_value(*request));
  if (request->is_granted) grant(*run, note);
  state.max = note.max;
  return grant_permits(state, backend, grant);
}

bool release_permit(permit_state& state, context_backend& backend, const run_note& note,
                    const permit_sender& grant) {
  const auto* const run = backend.sender();
  const auto key = run == nullptr ? std::string() : holder_key(*run, note);
  if (const auto request = find_request(backend, key)) {
    backend.erase_row(requests_table, key);
    if (request->is_granted) {
      --state.held;
    } else if (!permit_turns(backend).remove(key)) {
      backend.erase_row(permit_queue_table, std::to_string(request->place));
    }
  }
  if (const auto period_ms = own_period_ms(backend); period_ms != 0 && note.number != 0) {
    permit_uses(backend).add(backend.now_ms() + period_ms);
    ++state.held;
  }
  return grant_permits(state, backend, grant);
}

}  // namespace troupe::durable
