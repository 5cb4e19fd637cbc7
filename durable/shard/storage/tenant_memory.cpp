#include "durable/shard/storage/tenant_memory.hpp"

#include <utility>

namespace troupe::durable {

void tenant_memory::keep(std::shared_ptr<entry_caches> used) {
  const auto bytes = used->bytes();
  cache_list dropped;  // freed after the mutex is released
  const std::lock_guard lock(mutex_);
  auto known = by_address_.find(used.get());
  if (known == by_address_.end()) {
    // Spliced last, so that a failed allocation changes nothing.
    cache_list added{{.caches = std::move(used)}};
    known = by_address_.emplace(added.front().caches.get(), added.begin()).first;
    oldest_first_.splice(oldest_first_.end(), added);
  } else {
    oldest_first_.splice(oldest_first_.end(), oldest_first_, known->second);
  }
  bytes_ = bytes_ + bytes - std::exchange(known->second->bytes, bytes);
  while (bytes_ > bytes_max_) move_out(oldest_first_.begin(), dropped);
}

void tenant_memory::drop(const entry_caches* unused) {
  cache_list dropped;
  const std::lock_guard lock(mutex_);
  const auto known = by_address_.find(unused);
  if (known != by_address_.end()) move_out(known->second, dropped);
}

std::size_t tenant_memory::bytes() const {
  const std::lock_guard lock(mutex_);
  return bytes_;
}

std::shared_ptr<const schema> tenant_memory::share(std::uint64_t hash,
                                                   std::shared_ptr<const schema> decoded) {
  const std::lock_guard lock(mutex_);
  auto& known = schemas_[hash];
  if (auto shared = known.lock()) return shared;
  known = decoded;
  return decoded;
}

void tenant_memory::move_out(cache_list::iterator at, cache_list& dropped) {
  bytes_ -= at->bytes;
  by_address_.erase(at->caches.get());
  dropped.splice(dropped.end(), oldest_first_, at);
}

}  // namespace troupe::durable
