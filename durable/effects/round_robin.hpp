// round_robin: nested groups that take turns at every level, so that no group gets more turns by
// having more members. Independent of what the groups and their members stand for.
#pragma once

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <span>

namespace troupe::durable {

/// A path names the `Depth` groups of an ID, the outermost first. A new group gets the last turn.
template <std::size_t Depth>
class round_robin {
 public:
  using path = std::span<const std::uint64_t>;
  using position = std::list<std::uint64_t>::iterator;

  round_robin() = default;
  round_robin(const round_robin&) = delete;
  round_robin& operator=(const round_robin&) = delete;

  [[nodiscard]] bool empty() const { return order_.empty(); }

  /// Returns the position for remove().
  position add(path groups, std::uint64_t id) {
    const auto [at, is_new] = groups_.try_emplace(groups.front());
    if (is_new) at->second.place = order_.insert(order_.end(), groups.front());
    return at->second.members.add(groups.subspan(1), id);
  }

  void remove(path groups, position added) {
    auto& found = groups_.at(groups.front());
    found.members.remove(groups.subspan(1), added);
    if (!found.members.empty()) return;
    order_.erase(found.place);
    groups_.erase(groups.front());
  }

  /// Returns the ID whose turn it is, and ends the turn of its groups. There must be one.
  std::uint64_t take_turn() {
    order_.splice(order_.end(), order_, order_.begin());
    return groups_.at(order_.back()).members.take_turn();
  }

 private:
  struct subgroup {
    round_robin<Depth - 1> members;
    position place;
  };

  std::map<std::uint64_t, subgroup> groups_;
  std::list<std::uint64_t> order_;
};

/// An innermost group is first in, first out.
template <>
class round_robin<0> {
 public:
  using path = std::span<const std::uint64_t>;
  using position = std::list<std::uint64_t>::iterator;

  [[nodiscard]] bool empty() const { return ids_.empty(); }
  position add(path /*groups*/, std::uint64_t id) { return ids_.insert(ids_.end(), id); }
  void remove(path /*groups*/, position added) { ids_.erase(added); }
  [[nodiscard]] std::uint64_t take_turn() const { return ids_.front(); }

 private:
  std::list<std::uint64_t> ids_;
};

}  // namespace troupe::durable
