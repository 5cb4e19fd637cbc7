// pending_requests: limits the unanswered requests of one connection, which may carry those of many
// groups, as a peer's does. Independent of what they ask. Not thread-safe.
//
//   bound   beyond requests_max the group that has the most is rejected, and beyond twice as many
//           every group
#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>
#include <unordered_map>

#include "actors/fair_shares.hpp"
#include "actors/links/holder_table.hpp"

namespace troupe::actors {

class pending_requests {
 public:
  explicit pending_requests(std::size_t requests_max) : requests_max_(requests_max) {}

  /// False: reject it. Otherwise it counts until remove().
  [[nodiscard]] bool add(std::uint64_t id, std::string_view group) {
    // The second half shows well enough who fills the connection, and others never pay for it.
    if (count_ >= requests_max_ / 2) {
      const auto key = tenant_hash(group);
      const bool is_full = count_ >= requests_max_;
      if (is_full && (count_ / 2 >= requests_max_ || !shares_.gives_way_to(key))) return false;
      if (groups_.try_emplace(id, key).second) shares_.add(key);
    }
    ++count_;
    return true;
  }

  void remove(std::uint64_t id) {
    --count_;
    if (groups_.empty()) return;
    if (const auto entry = groups_.extract(id)) shares_.remove(entry.mapped());
  }

 private:
  const std::size_t requests_max_;
  std::size_t count_ = 0;
  std::unordered_map<std::uint64_t, std::uint64_t> groups_;  ///< by request
  fair_shares<std::uint64_t> shares_;
};

}  // namespace troupe::actors
