// node_erasure: removes what this node's replicas have deleted from its data directory
// (docs/specification/erasure.md). Independent of HTTP and of other nodes. Thread-safe.
//
//   blocks   yes: its loop is detached, and starts with the first erasure
//   bound    one erasure; a further one is rejected
#pragma once

#include <chrono>
#include <cstdint>
#include <memory>
#include <mutex>
#include <optional>
#include <string>

#include "actors/loop_actor.hpp"

namespace troupe {
class node;
}

namespace troupe::groups {

struct erasure_request {
  /// Without it, the erasure ends once this node can no longer send deleted data to another.
  bool rewrites_files = true;
  std::chrono::milliseconds wait{};  ///< the longest time in total to wait for obstacles
};

struct erasure_progress {
  std::uint64_t id = 0;  ///< 0: there was no erasure since the node started
  bool is_running = false;
  std::string failure{};
};

class node_erasure {
 public:
  explicit node_erasure(std::shared_ptr<node> running) : node_(std::move(running)) {}

  /// Nullopt while another erasure runs.
  std::optional<erasure_progress> begin(const erasure_request& wanted);
  [[nodiscard]] erasure_progress progress() const;
  /// Call it before the node stops.
  void stop() { loop_.stop_and_wait(); }

 private:
  void run();

  std::shared_ptr<node> node_;
  mutable std::mutex guard_;  ///< of progress_
  erasure_progress progress_;
  actors::loop_actor loop_{"erasure", actors::loop_actor::runs::detached};
  actors::inbox<std::optional<erasure_request>> requests_{loop_};
};

}  // namespace troupe::groups
