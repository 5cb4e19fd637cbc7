#include "durable/shard/storage/decoded_actors.hpp"

#include <utility>

namespace troupe::durable {

actor_object decoded_actors::take(const actor_address& actor, std::string_view state) {
  if (state.size() < state_bytes_min) return {};
  const auto found = by_address_.find(actor);
  if (found == by_address_.end()) return {};
  auto kept = remove(found->second);
  return kept.state == state ? std::move(kept.object) : actor_object();
}

void decoded_actors::keep(const actor_address& actor, std::string_view state,
                          decoded_actor decoded) {
  const auto bytes = state.size() + decoded.memory_bytes;
  if (!decoded.object || state.size() < state_bytes_min || bytes > bytes_max_) return;
  if (const auto old = by_address_.find(actor); old != by_address_.end()) remove(old->second);
  while (bytes_ + bytes > bytes_max_) remove(oldest_first_.begin());
  // Spliced last, so that a failed allocation changes nothing.
  std::list<kept_actor> added;
  added.push_back({actor, std::string(state), std::move(decoded.object), bytes});
  by_address_.emplace(actor, added.begin());
  oldest_first_.splice(oldest_first_.end(), added);
  bytes_ += bytes;
}

decoded_actors::kept_actor decoded_actors::remove(position at) {
  by_address_.erase(at->address);
  auto removed = std::move(*at);
  oldest_first_.erase(at);
  bytes_ -= removed.bytes;
  return removed;
}

}  // namespace troupe::durable
