// stored_groups: compares the groups on this node's disk with those that the program registers,
// reports the unregistered ones, and erases them on request. Independent of other nodes.
//
// Thread-safe. Disk work runs on the calling thread where a method says that it blocks, and
// otherwise on a detached loop. One erasure runs and one waits; a third fails with overloaded.
#pragma once

#include <chrono>
#include <condition_variable>
#include <functional>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "actors/loop_actor.hpp"
#include "groups/cluster_view.hpp"
#include "persistence/group_names.hpp"
#include "persistence/log_store.hpp"
#include "persistence/state_store.hpp"

namespace troupe::groups {

class stored_groups {
 public:
  /// A program that does not call finish_adding() has so long after its last claim().
  static constexpr std::chrono::seconds default_grace{10};

  /// The system and the stores must live until stop().
  stored_groups(caf::actor_system& system, persistence::log_store& log,
                persistence::state_store& states, const std::string& data_directory,
                std::chrono::steady_clock::duration grace = default_grace);
  ~stored_groups();
  stored_groups(const stored_groups&) = delete;
  stored_groups& operator=(const stored_groups&) = delete;

  /// Called before a group starts: from now on it is neither reported nor erased. The name of an
  /// app covers its shards. Waits only for disk work on that same group.
  void claim(const std::string& name);
  /// Logs and lists the stored groups that are not claimed. Blocks; only the first call counts.
  void finish_adding();
  /// Whether the program may still register groups.
  [[nodiscard]] bool is_adding() const;
  /// Sorted by name; empty before finish_adding(). Includes the shards of unregistered apps.
  [[nodiscard]] std::vector<unregistered_group> unregistered() const;

  /// Whether the node stores the group, provided that it may be erased. Errors: refused (it is
  /// registered, or a shard), change_pending (the program may still register it), shutting_down.
  [[nodiscard]] raft::expected<bool, error> check(raft::group_id group) const;
  /// Erases the state, then the log, so that an interrupted erasure is reported again. Succeeds if
  /// nothing is stored. `voters` is for log_store::erase. Errors: those of check(), overloaded,
  /// storage_failed.
  void erase(raft::group_id group, raft::configuration voters, std::function<void(error)> done);

  /// Waits for disk work in progress. Idempotent.
  void stop();

  /// Set before the first erase(). Called on the erasing thread, and may block.
  std::function<error(raft::group_id)> after_erasing;
  /// Set before the first claim(). Called when is_adding() becomes false.
  std::function<void()> after_adding = [] {};

 private:
  struct erasure {
    raft::group_id group;
    raft::configuration voters;
    std::function<void(error)> done;
  };
  struct mail {
    std::optional<erasure> to_erase;
    bool has_claim;
  };
  using time_point = actors::loop_actor::time_point;

  class busy_with;

  time_point step(time_point now);
  [[nodiscard]] error erase_now(const erasure& job);
  [[nodiscard]] std::string name_of(raft::group_id group) const;
  [[nodiscard]] unregistered_group describe(raft::group_id group);

  persistence::log_store& log_;
  persistence::state_store& states_;
  const std::chrono::steady_clock::duration grace_;

  std::mutex disk_;  ///< held during disk work; taken before guard_

  mutable std::mutex names_guard_;
  persistence::group_names names_;

  mutable std::mutex guard_;  ///< guards the fields below; never held during disk work
  raft::group_id busy_;  ///< the group or app whose data is being read or erased, if any
  std::condition_variable no_longer_busy_;
  std::set<raft::group_id> registered_;
  std::map<raft::group_id, unregistered_group> unregistered_;
  bool is_adding_ = true;

  std::optional<time_point> grace_ends_;  ///< only the loop uses it
  actors::loop_actor loop_{"stored_groups", actors::loop_actor::runs::detached};
  actors::inbox<mail> inbox_{loop_};
};

}  // namespace troupe::groups
