#include "nacos/naming/snapshot_index.hpp"

#include <algorithm>

namespace troupe::naming {

snapshot_index::stripe& snapshot_index::stripe_of(const service_key& key) {
  return stripes_[service_key_hash{}(key) % stripes_.size()];
}

stamped_service snapshot_index::find(const service_key& key, std::uint64_t now_ms) {
  auto& in = stripe_of(key);
  const std::lock_guard lock(in.mutex);
  const auto found = in.entries.find(key);
  if (found == in.entries.end()) return {};
  found->second.reference_ms = std::max(found->second.reference_ms, now_ms);
  return found->second;
}

void snapshot_index::add(const stamped_service& entry) {
  auto& in = stripe_of(entry.shown->key);
  const std::lock_guard lock(in.mutex);
  in.entries.emplace(entry.shown->key, entry);
}

std::uint64_t snapshot_index::remove(const service_key& key) {
  auto& in = stripe_of(key);
  const std::lock_guard lock(in.mutex);
  return in.entries.extract(key).mapped().reference_ms;
}

}  // namespace troupe::naming
