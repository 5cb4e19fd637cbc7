// node_faults: begins a plan's node faults and upgrades, and ends each after its time. Independent
// of the app's actors.
#pragma once

#include <cstdint>
#include <functional>
#include <set>

#include "durable/testing/explore/plan.hpp"
#include "durable/testing/explore/timeline.hpp"
#include "troupe/simulation.hpp"

namespace troupe::durable::explorer {

class node_faults {
 public:
  /// The arguments must outlive it.
  node_faults(testing::simulation& sim, timeline& events) : sim_(sim), events_(events) {}

  void begin(const action& fault);
  /// `next` must outlive it.
  void upgrade(const app& next, std::uint32_t pause_ms);
  [[nodiscard]] bool is_active() const { return unfinished_ > 0; }

 private:
  void crash(int node, std::uint32_t ms);
  void update_links();
  void after(std::uint32_t ms, std::function<void()> task);

  testing::simulation& sim_;
  timeline& events_;
  std::multiset<int> isolated_;
  int unfinished_ = 0;
};

}  // namespace troupe::durable::explorer
