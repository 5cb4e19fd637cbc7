// simulated_directory: a model of the directory: which groups exist, at each position of its log.
// A node's view is such a position. Independent of nodes, time and what the groups run.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "codec/channel_rows.hpp"
#include "raft/types.hpp"

namespace troupe::durable {

/// Groups are numbered from 0 in the order in which they are added. A removed one keeps its number.
class simulated_directory {
 public:
  using position = std::uint64_t;
  static constexpr position never = std::numeric_limits<position>::max();
  static constexpr position latest = never - 1;

  struct listing {
    std::string name;
    raft::group_id id;
    position created_at = 0;  ///< every view has a group of position 0
    position removed_at = never;
    std::uint64_t removal_before = 0;  ///< last_removal() at its creation
    std::string creation_key{};

    /// For requests: the exact name of a kind's group, and the plain name of any other.
    [[nodiscard]] std::string address() const;
  };

  /// A group that every node knows at once.
  std::uint32_t add(std::string name);
  /// A restore passes the saved tenant.
  std::uint32_t create(std::string name, std::string key, std::optional<codec::tenant_id> tenant);
  void remove(std::uint32_t group);
  /// Becomes the directory of a new cluster with the same groups, which has seen no removal.
  void start_over();

  [[nodiscard]] position last() const { return last_; }
  [[nodiscard]] const listing& at(std::uint32_t group) const { return listings_[group]; }
  [[nodiscard]] bool has(std::uint32_t group, position view = latest) const {
    return at(group).created_at <= view && view < at(group).removed_at;
  }
  /// `name` may be an exact one.
  [[nodiscard]] std::optional<std::uint32_t> find(std::string_view name,
                                                  position view = latest) const;
  /// As groups::group_placement::last_removal().
  [[nodiscard]] std::uint64_t last_removal(position view = latest) const;
  /// Those that exist now, in rising order.
  [[nodiscard]] const std::vector<std::uint32_t>& groups() const { return groups_; }
  /// Also counts the removed groups.
  [[nodiscard]] std::uint32_t size() const { return static_cast<std::uint32_t>(listings_.size()); }

 private:
  std::uint32_t insert(listing added);

  std::vector<listing> listings_;
  std::multimap<std::string, std::uint32_t, std::less<>> by_name_;
  std::vector<std::uint32_t> groups_;
  std::vector<position> removals_;  ///< since `first_`
  position first_ = 0;              ///< of this cluster
  position last_ = 0;
  std::uint32_t last_tenant_ = 0;
};

}  // namespace troupe::durable
