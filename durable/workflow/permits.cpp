#include "durable/workflow/permits.hpp"

#include <utility>

#include "durable/api/define_actor.hpp"

namespace troupe::durable {

struct permit_request {
  std::string type{};
  std::string key{};
  run_note note{};
  bool is_granted = false;
  std::uint64_t place = 0;  ///< in the queue, until then
  TROUPE_NAMED_FIELDS(permit_request, "troupe_permit", "type", type, "key", key, "note", note,
                      "is_granted", is_granted, "place", place)
};

namespace {

/// A permit_request for each holder.
constexpr std::string_view requests_table = "requests";
/// By place, the key of a request that waits.
constexpr std::string_view permit_queue_table = "queue";
constexpr std::size_t permit_places_max = 1000;  ///< that one handler looks at

/// Neither a type nor a tag has a slash.
std::string holder_key(const actor_address& run, const run_note& note) {
  return run.type + '/' + note.tag + '/' + run.key;
}

std::optional<permit_request> find_request(const context_backend& backend, std::string_view key) {
  const auto row = backend.get_row(requests_table, key);
  if (!row) return std::nullopt;
  return decode_or_fail<permit_request>("the request for a permit", *row);
}

bool grant_permits(permit_state& state, context_backend& backend, const permit_sender& grant) {
  for (auto left = permit_places_max; state.held < state.max && state.first < state.next; --left) {
    if (left == 0) return true;
    const auto place = std::to_string(state.first++);
    const auto key = backend.get_row(permit_queue_table, place);
    auto request = key ? find_request(backend, *key) : std::nullopt;
    if (!request) continue;
    backend.erase_row(permit_queue_table, place);
    request->is_granted = true;
    ++state.held;
    backend.put_row(requests_table, *key, encode_value(*request));
    grant({request->type, request->key}, request->note);
  }
  if (state.held == 0 && state.first == state.next) backend.destroy();
  return false;
}

}  // namespace

bool acquire_permit(permit_state& state, context_backend& backend, const run_note& note,
                    const permit_sender& grant) {
  const auto* const run = backend.sender();
  if (run == nullptr || note.max == 0) return false;
  const auto key = holder_key(*run, note);
  auto request = find_request(backend, key);
  if (!request) {
    request = {run->type, run->key, {}, false, state.next++};
    backend.put_row(permit_queue_table, std::to_string(request->place), key);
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
    } else {
      backend.erase_row(permit_queue_table, std::to_string(request->place));
    }
  }
  return grant_permits(state, backend, grant);
}

}  // namespace troupe::durable
