// striped_cache: immutable values by key, in stripes that have a lock each. Independent of the
// values: the caller decides whether one is still valid.
//
// Thread-safe. Limit: each stripe holds an equal share of `bytes_max` and then drops its least
// recently used values. A value larger than that share is not kept.
#pragma once

#include <array>
#include <cstddef>
#include <iterator>
#include <list>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "actors/read_mostly_mutex.hpp"

namespace troupe::actors {

template <class Value>
class striped_cache {
 public:
  using value_ptr = std::shared_ptr<const Value>;

  explicit striped_cache(std::size_t bytes_max) : stripe_bytes_max_(bytes_max / stripe_count) {}

  /// Null if the key is not cached.
  [[nodiscard]] value_ptr find(std::string_view key) {
    auto& in = stripe_of(key);
    const std::lock_guard lock(in.mutex);
    const auto found = in.index.find(key);
    if (found == in.index.end()) return nullptr;
    in.entries.splice(in.entries.begin(), in.entries, found->second);
    return found->second->value;
  }

  /// Replaces the value of `key`. `heap_bytes` is what the value has allocated.
  void put(std::string key, value_ptr value, std::size_t heap_bytes) {
    const auto bytes = entry_overhead_bytes + sizeof(Value) + key.capacity() + heap_bytes;
    auto& in = stripe_of(key);
    entry_list added;
    added.push_back({std::move(key), std::move(value), bytes});
    const std::lock_guard lock(in.mutex);
    if (const auto old = in.index.find(added.front().key); old != in.index.end()) {
      in.drop(old->second);
    }
    if (bytes > stripe_bytes_max_) return;
    while (in.bytes + bytes > stripe_bytes_max_) in.drop(std::prev(in.entries.end()));
    in.index.emplace(added.front().key, added.begin());
    in.entries.splice(in.entries.begin(), added);
    in.bytes += bytes;
  }

 private:
  /// The nodes of the list and the index, and the value's control block.
  static constexpr std::size_t entry_overhead_bytes = 192;

  struct entry {
    std::string key;
    value_ptr value;
    std::size_t bytes;
  };
  using entry_list = std::list<entry>;

  struct alignas(cache_line_bytes) stripe {
    void drop(typename entry_list::iterator at) {
      bytes -= at->bytes;
      index.erase(at->key);
      entries.erase(at);
    }

    std::mutex mutex;
    entry_list entries;  ///< most recently used first
    std::unordered_map<std::string_view, typename entry_list::iterator> index;
    std::size_t bytes = 0;
  };

  stripe& stripe_of(std::string_view key) {
    return stripes_[std::hash<std::string_view>{}(key) % stripe_count];
  }

  const std::size_t stripe_bytes_max_;
  std::array<stripe, stripe_count> stripes_;
};

}  // namespace troupe::actors
