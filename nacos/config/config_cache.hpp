// config_cache: recently read configurations, as this node has applied them. Each change increments
// a version counter, which invalidates the entry and any read that is about to fill it. Independent
// of whether the node is up to date, and of transports.
//
// Thread-safe. Limit: `bytes_max`, as in actors::striped_cache.
#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "actors/striped_cache.hpp"
#include "nacos/state/configuration/configuration_queries.hpp"

namespace troupe::http {

/// Serializing a larger content as JSON takes too long for an I/O thread.
constexpr std::size_t config_inline_bytes_max = 256U << 10U;

class config_cache {
 public:
  /// Must not be used after its cache is destroyed.
  class version {
   public:
    /// False once the configuration may have changed.
    [[nodiscard]] bool is_current() const { return *counter_ == value_; }

   private:
    friend class config_cache;
    explicit version(const std::atomic<std::uint64_t>& counter)
        : counter_(&counter), value_(counter) {}

    const std::atomic<std::uint64_t>* counter_;
    std::uint64_t value_;
  };

  struct entry {
    entry(version read_at, const processors::config::get_reply& read);
    entry(const entry&) = delete;
    entry& operator=(const entry&) = delete;

    const version at;
    const std::string encoded;
    const processors::config::get_reply found;  ///< views into `encoded`; no item if it is absent
    std::string content_json;                   ///< the content as a JSON string
  };
  using entry_ptr = std::shared_ptr<const entry>;

  explicit config_cache(std::size_t bytes_max = 32U << 20U) : entries_(bytes_max) {}

  /// Null unless a current entry exists. `key` is that of config_key().
  [[nodiscard]] entry_ptr find(std::string_view key);
  /// Take it before the read whose result is passed to put().
  [[nodiscard]] version version_of(std::string_view key) { return version(counter_of(key)); }
  /// Returns an entry equal to `read`, or null if `read_at` is outdated or the content is large.
  entry_ptr put(std::string key, version read_at, const processors::config::get_reply& read);

  /// Call after the change is visible to reads.
  void invalidate(std::string_view key) { ++counter_of(key); }
  void invalidate_all();

 private:
  std::atomic<std::uint64_t>& counter_of(std::string_view key) {
    return counters_[std::hash<std::string_view>{}(key) % counters_.size()];
  }

  /// Keys that share a counter invalidate each other, which costs only a read.
  std::array<std::atomic<std::uint64_t>, 4'096> counters_{};
  actors::striped_cache<entry> entries_;
};

}  // namespace troupe::http
