// node_erasure: removes what this node's replicas have deleted from its data directory
// (docs/how-to/erase.md). Independent of HTTP and of other nodes. Thread-safe.
//
// To prepare, it waits until its obsolete replicas and the rows of deleted actors are gone,
// compacts every log past its present end, and waits for other copies to be deleted. Then it
// rewrites its files. These can hold a user's value:
//
//   `log/`            live records are copied forward, and all earlier segments deleted
//   `state/`          all tables are compacted once no older view is open, the write-ahead log
//                     and MANIFEST are replaced, and the text logs deleted: errors can quote keys
//   `snapshots/`, `restore/`  a transfer or restore deletes its files when it ends
//   `ephemeral`       is replaced by the current Nacos instances
//   `written-back.new`  is deleted after a failed write and at each start
//   `state.damaged/`  an operator deletes it
//   `faults`          loses the crashes and hangs at compacted entries, which name actors
//
// The others have only names of groups and nodes, and numbers: `lock`, `identity`, `roster`,
// `lineage`, `foundings`, `protection`, `rescued`, `given-up`, `origin`, `last-backup`,
// `group-names`, `growth`, `new-shards` and `probe`. tests/process/erase_test.py fails for a file
// that is not named here.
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
