// plan_guide: remembers where plans have reached something new, and makes plans that go on from the
// rarest of those places. Independent of how a plan runs.
//
// A bug behind five calls needs their order, their keys and their timing, and a fresh plan rarely
// has all three. A plan that starts like one that came close only has to find the rest.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <unordered_set>
#include <vector>

#include "durable/testing/explore/coverage.hpp"
#include "durable/testing/explore/plan.hpp"
#include "raft/seed.hpp"

namespace troupe::durable::explorer {

class plan_guide {
 public:
  void learn(const std::vector<action>& actions, const coverage& covered);
  /// The start of an earlier plan with some added actions, and then `fresh`, which is not empty.
  [[nodiscard]] std::vector<action> vary(std::vector<action> fresh, raft::chance& random,
                                         int actions_max) const;

 private:
  struct lead {
    std::shared_ptr<const std::vector<action>> actions;
    std::size_t begun = 0;  ///< how many of them, when the combination was reached; not 0
  };
  struct event_record {
    std::uint32_t runs = 0;   ///< that had the event
    std::vector<lead> leads;  ///< to the newest combinations that end with it
  };

  /// Null if none of the compared events has a lead.
  [[nodiscard]] const lead* rare_lead(raft::chance& random) const;

  std::unordered_set<std::uint64_t> reached_;
  std::map<std::uint64_t, event_record> events_;
};

}  // namespace troupe::durable::explorer
