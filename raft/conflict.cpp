#include "raft/conflict.hpp"

namespace troupe::raft {

std::string describe(const conflict& c) {
  const auto peer = "node " + to_string(c.peer);
  if (c.kind == conflict_kind::two_leaders) {
    return peer + " claims to lead term " + to_string(c.term) +
           ", which has another leader: the group was founded twice, or a data directory was "
           "cloned or restored from an old copy";
  }
  return "differs from the leader at index " + to_string(c.index) + ", where it is committed (" +
         (c.kind == conflict_kind::snapshot_differs ? "snapshot" : "log") + " of " + peer +
         ", term " + to_string(c.term) +
         "): a data directory was restored from an old copy, or belongs to another cluster";
}

}  // namespace troupe::raft
