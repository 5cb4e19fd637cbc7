// directory_keeper: one node's part in keeping the directory current. It registers the node, as the
// leader corrects the records (record_rules.hpp), and makes the directory's members follow the
// ordinary groups (directory_follower.hpp). Independent of placement decisions.
//
// Thread-safe; only stop() blocks. Its loop looks for changes once per heartbeat.
//
//   bound    256 proposals and one step of the follower in flight; one waiting callback per
//            membership change, for five seconds at most
//   fails    corrections are repeated an election timeout later
#pragma once

#include <atomic>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <tuple>
#include <vector>

#include "actors/loop_actor.hpp"
#include "cluster/cluster_parts.hpp"
#include "cluster/directory/directory_follower.hpp"

namespace troupe::groups {

struct directory_events {
  bool has_changes = false;
  std::optional<bool> has_succeeded;           ///< the read or the corrections that were in flight
  std::optional<bool> has_followed;            ///< the result of the follower's step
  std::vector<std::function<void()>> waiting;  ///< for the directory to follow
};

class directory_keeper {
 public:
  /// `is_adding` says whether the program may still add groups or apps.
  directory_keeper(const cluster_parts& node, std::shared_ptr<local_backend> backend,
                   std::shared_ptr<neighbours> others, std::function<bool()> is_adding);
  ~directory_keeper();
  directory_keeper(const directory_keeper&) = delete;
  directory_keeper& operator=(const directory_keeper&) = delete;

  void start(caf::actor_system& system);
  /// Idempotent.
  void stop();

  /// Changes the members of an ordinary group. `done` waits until the directory's learners have
  /// followed, so that the caller may add a removed node again with new data.
  void change_members(const std::string& group, codec::membership_request wanted,
                      std::function<void(error)> done);

 private:
  /// All that the records depend on, apart from the directory: see step().
  using inputs = std::tuple<std::uint64_t, std::size_t, bool, placement::node_list>;

  struct waiter {
    clock::time_point until;
    std::function<void()> done;
    bool is_asked_for = false;  ///< a step has begun since it came
  };
  enum class request : std::uint8_t { none, read, corrections };

  clock::time_point step(clock::time_point now);
  void receive(directory_events events, clock::time_point now);
  clock::time_point follow_groups(clock::time_point now);
  void correct_records(const placement::node_list& unreachable);
  [[nodiscard]] placement::node_description describe_node() const;
  [[nodiscard]] std::chrono::milliseconds timeout() const {
    return facts_->tick * facts_->election_timeout_ticks;
  }

  std::shared_ptr<const node_facts> facts_;
  std::shared_ptr<const local_groups> groups_;
  std::shared_ptr<cluster_directory> cluster_;
  std::shared_ptr<const app_table> apps_;
  std::shared_ptr<const actors::apply_monitors> monitors_;
  std::shared_ptr<local_backend> backend_;
  std::shared_ptr<directory_follower> follower_;
  std::function<bool()> is_adding_;
  std::shared_ptr<void> subscription_;

  // Only the loop uses these.
  inputs seen_;
  bool is_dirty_ = true;        ///< the records may need a correction
  bool has_caught_up_ = false;  ///< since the last correction
  request in_flight_ = request::none;
  clock::time_point retry_at_;
  std::vector<waiter> waiting_;
  clock::time_point check_at_;   ///< whether the directory is behind
  clock::time_point follow_at_;  ///< never while a step is in flight

  std::once_flag stopped_;
  std::atomic<bool> is_started_{false};
  actors::loop_actor loop_{"directory", actors::loop_actor::runs::detached};
  actors::inbox<directory_events> inbox_{loop_};
};

}  // namespace troupe::groups
