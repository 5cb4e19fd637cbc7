// unbundled: lets a model of a disk or a processor keep one entry for each index.
#pragma once

#include "raft/bundle.hpp"

namespace troupe::raft::testing {

inline entries unbundled(const entries& all) {
  entries single;
  for (const auto& e : all) {
    for (auto i = e->index; i <= e->last(); i = next(i)) single.push_back(part_of(e, i, i));
  }
  return single;
}

}  // namespace troupe::raft::testing
