// snapshot_index: the services that have been listed and have not changed since, so that a list
// needs no lock of the whole catalogue. The catalogue adds and removes them under its own lock.
// Independent of how services change.
//
// Thread-safe, with one lock per stripe of keys. Limit: one entry per service of the catalogue.
#pragma once

#include <array>
#include <cstdint>
#include <functional>
#include <mutex>
#include <unordered_map>

#include "actors/read_mostly_mutex.hpp"
#include "nacos/naming/service.hpp"

namespace troupe::naming {

struct stamped_service {
  service_ptr shown;               ///< null for an unknown service
  std::uint64_t reference_ms = 0;  ///< see catalogue::reference_time
};

class snapshot_index {
 public:
  /// Raises the entry's stamp to `now_ms` if it is earlier. `shown` is null without an entry.
  [[nodiscard]] stamped_service find(const service_key& key, std::uint64_t now_ms);
  /// The service must not have an entry.
  void add(const stamped_service& entry);
  /// Returns the last stamp of the entry, which must exist.
  [[nodiscard]] std::uint64_t remove(const service_key& key);

 private:
  struct alignas(actors::cache_line_bytes) stripe {
    std::mutex mutex;
    /// A key refers to that of its service.
    std::unordered_map<std::reference_wrapper<const service_key>, stamped_service, service_key_hash,
                       std::equal_to<service_key>>  // NOLINT(modernize-use-transparent-functors)
        entries;
  };

  stripe& stripe_of(const service_key& key);

  std::array<stripe, actors::stripe_count> stripes_;
};

}  // namespace troupe::naming
