// content_checker: compares the whole states of this node's replicas with those of the other
// members, one group after another and on request. It runs each group's compared_replica on a
// detached loop, and paces them. That loop also does the work of the node's size_counter.
// Independent of what the data means. Thread-safe.
//
//   blocks   its own thread, for one slice of a state at a time
//   bound    32 pinned states, beyond which a replica skips a comparison; 4,096 queued requests;
//            between two groups a pause of 200 times the reading time, at least 200 ms;
//            a group that has stopped polls its members every 5 s regardless
#pragma once

#include <memory>
#include <string>

#include "groups/replicas/compared_replica.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

/// The name under which a node takes a codec::hash_request.
inline constexpr std::string_view hash_question = "#hash";

class content_checker {
 public:
  /// Takes a decision to the group's leader.
  using control_sender =
      std::function<void(const std::string& group, const codec::control& wanted, completion done)>;

  /// `system` and `node` must live until stop() has returned and all replicas have exited.
  content_checker(caf::actor_system& system, const node_parts& node, control_sender control);
  ~content_checker();
  content_checker(const content_checker&) = delete;
  content_checker& operator=(const content_checker&) = delete;

  /// Are all replicas equal now? Compares them at a new log entry, which takes as long as the
  /// slowest one reads. A member that is down or far behind is missing from the result. Compare
  /// only a few groups at a time. `done` is called once, on any thread. Errors: unknown_group (this
  /// node has no replica) and transient ones. Repeating is harmless.
  void compare(const std::string& group, comparison_done done);
  /// Pins the state of a replica that is at a `compare` entry.
  void reached(raft::group_id group);
  /// To another node's hash_question.
  void respond(const raft::bytes& request, completion done);
  /// Waits for at most one slice, and releases all states.
  void stop();

 private:
  class worker;
  std::unique_ptr<worker> worker_;
};

}  // namespace troupe::groups
