// tenant_memory: what the tenants of one app share on a node, so that an idle one costs little: a
// budget for their caches, and their decoded schemas. No part of any state. Thread-safe.
//
//   bound   `bytes_max`, above which the caches of the least recently used tenants are dropped
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <unordered_map>

#include "durable/encoding/schema.hpp"
#include "durable/shard/storage/cached_batch.hpp"
#include "durable/shard/storage/decoded_actors.hpp"
#include "durable/shard/storage/limits.hpp"

namespace troupe::durable {

/// What a shard can lose between two entries.
struct entry_caches {
  /// They get one of `parts` equal parts of the limits.
  entry_caches(const shard_limits& limits, std::uint32_t parts)
      : stored(limits.cache_bytes_max / parts), decoded(limits.decoded_bytes_max / parts) {}

  [[nodiscard]] std::size_t bytes() const {
    return sizeof(entry_caches) + stored.rows.bytes() + decoded.bytes();
  }

  shard_cache stored;
  decoded_actors decoded;
};

class tenant_memory {
 public:
  /// One tenant's caches may take this part of the limits.
  static constexpr std::uint32_t parts = 8;

  tenant_memory(std::size_t bytes_max, std::uint64_t program_hash)
      : bytes_max_(bytes_max), program_hash_(program_hash) {}

  /// Owns the caches while there is space. Their shard keeps a weak pointer, and calls this again
  /// after each use. Nothing here reads them later, so they may be in use when they are dropped.
  void keep(std::shared_ptr<entry_caches> used);
  void drop(const entry_caches* unused);
  [[nodiscard]] std::size_t bytes() const;

  /// Of the schema of this node's program, which needs no decoding.
  [[nodiscard]] std::uint64_t program_hash() const { return program_hash_; }
  /// Returns the equal schema that another tenant uses, if there is one.
  std::shared_ptr<const schema> share(std::uint64_t hash, std::shared_ptr<const schema> decoded);

 private:
  struct kept_caches {
    std::shared_ptr<entry_caches> caches;
    std::size_t bytes = 0;
  };
  using cache_list = std::list<kept_caches>;

  void move_out(cache_list::iterator at, cache_list& dropped);

  const std::size_t bytes_max_;
  const std::uint64_t program_hash_;
  mutable std::mutex mutex_;
  std::size_t bytes_ = 0;
  cache_list oldest_first_;
  std::unordered_map<const entry_caches*, cache_list::iterator> by_address_;
  std::map<std::uint64_t, std::weak_ptr<const schema>> schemas_;  ///< one for each version seen
};

}  // namespace troupe::durable
