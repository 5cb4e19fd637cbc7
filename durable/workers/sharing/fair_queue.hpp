// fair_queue: a queue whose tenants take turns. Each tenant's items are first in, first out.
// Independent of what an item or a tenant is. Its user limits its size.
#pragma once

#include <cstddef>
#include <functional>
#include <iterator>
#include <list>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::durable {

template <class Item>
class fair_queue {
  struct lane {
    std::string tenant;
    std::list<Item> items{};  ///< never empty
    bool has_had_turn = false;
  };
  using lane_iterator = typename std::list<lane>::iterator;

 public:
  /// Valid until its item leaves the queue.
  struct position {
    lane_iterator in;
    typename std::list<Item>::iterator item;
  };

  fair_queue() = default;
  fair_queue(const fair_queue&) = delete;
  fair_queue& operator=(const fair_queue&) = delete;
  ~fair_queue() = default;

  [[nodiscard]] bool empty() const { return size_ == 0; }
  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t size_of(std::string_view tenant) const {
    const auto found = by_tenant_.find(tenant);
    return found == by_tenant_.end() ? 0 : found->second->items.size();
  }

  /// `is_first` is for an item that could not use its turn, and gets it back.
  position push(std::string_view tenant, Item item, bool is_first = false) {
    auto found = by_tenant_.find(tenant);
    if (found == by_tenant_.end()) {
      lanes_.push_back({std::string(tenant)});
      found = by_tenant_.emplace(lanes_.back().tenant, std::prev(lanes_.end())).first;
    }
    const auto in = found->second;
    if (is_first) {
      lanes_.splice(lanes_.begin(), lanes_, in);
      in->has_had_turn = false;
    }
    ++size_;
    return {in, in->items.insert(is_first ? in->items.begin() : in->items.end(), std::move(item))};
  }

  /// The queue must not be empty.
  Item pop() {
    // Only now, so that a tenant that has arrived since is ahead of the one that was served last.
    while (std::exchange(lanes_.front().has_had_turn, false)) {
      lanes_.splice(lanes_.end(), lanes_, lanes_.begin());
    }
    const auto in = lanes_.begin();
    in->has_had_turn = true;
    auto item = std::move(in->items.front());
    erase({in, in->items.begin()});
    return item;
  }

  void erase(const position& at) {
    at.in->items.erase(at.item);
    --size_;
    drop_if_empty(at.in);
  }

  void erase_if(const std::function<bool(const Item&)>& is_erased) {
    for (auto in = lanes_.begin(); in != lanes_.end();) {
      size_ -= in->items.remove_if(std::cref(is_erased));
      drop_if_empty(in++);
    }
  }

 private:
  void drop_if_empty(lane_iterator in) {
    if (!in->items.empty()) return;
    by_tenant_.erase(in->tenant);
    lanes_.erase(in);
  }

  std::list<lane> lanes_;  ///< in the order of their turns
  std::map<std::string_view, lane_iterator> by_tenant_;
  std::size_t size_ = 0;
};

}  // namespace troupe::durable
