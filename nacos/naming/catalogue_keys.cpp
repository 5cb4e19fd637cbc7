// Implements catalogue::keys_in().
#include <utility>

#include "nacos/naming/catalogue.hpp"
#include "nacos/naming/catalogue_slot.hpp"

namespace troupe::naming {

catalogue::key_list catalogue::keys_in(const std::string& namespace_id) const {
  constexpr std::size_t slots_per_lock = 1'024;
  std::unique_lock lock(mutex_);
  if (const auto cached = keys_.find(namespace_id); cached != keys_.end()) return cached->second;
  const auto revision = keys_revision_;
  auto keys = std::make_shared<std::vector<service_key>>();
  auto at = slots_.lower_bound({namespace_id, {}, {}});
  for (std::size_t n = 1; at != slots_.end() && at->first.namespace_id == namespace_id; ++n) {
    if (at->second->exists()) keys->push_back(at->first);
    if (n % slots_per_lock != 0) {
      ++at;
      continue;
    }
    const auto last = at->first;
    lock.unlock();
    std::this_thread::yield();
    lock.lock();
    at = slots_.upper_bound(last);
  }
  if (revision == keys_revision_ && !keys->empty()) keys_.emplace(namespace_id, keys);
  return keys;
}

}  // namespace troupe::naming
