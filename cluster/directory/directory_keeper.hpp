// directory_keeper: one node's part in keeping the directory current. It registers the node, and as
// the leader corrects the records (record_rules.hpp). Independent of placement decisions.
//
// Thread-safe; only stop() blocks. Its loop looks for changes once per heartbeat.
//
//   bound    2,048 proposals in flight
//   fails    corrections are repeated an election timeout later
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <tuple>

#include "actors/loop_actor.hpp"
#include "cluster/cluster_parts.hpp"
#include "cluster/directory/cluster_directory.hpp"

namespace troupe::groups {

struct directory_events {
  bool has_changes = false;
  std::optional<bool> has_succeeded;  ///< the read or the corrections that were in flight
};

class directory_keeper {
 public:
  /// `is_adding` says whether the program may still add groups or apps.
  directory_keeper(const cluster_parts& node, std::function<bool()> is_adding);
  ~directory_keeper();
  directory_keeper(const directory_keeper&) = delete;
  directory_keeper& operator=(const directory_keeper&) = delete;

  void start(caf::actor_system& system);
  /// Idempotent.
  void stop();

 private:
  /// All that the records depend on, apart from the directory: see step().
  using inputs = std::tuple<std::uint64_t, std::size_t, bool, placement::node_list, bool>;

  enum class request : std::uint8_t { none, read, corrections };

  clock::time_point step(clock::time_point now);
  void receive(directory_events events, clock::time_point now);
  void correct_records(const placement::node_list& unreachable);
  [[nodiscard]] bool may_take_over() const;
  [[nodiscard]] placement::node_description describe_node() const;
  [[nodiscard]] std::chrono::milliseconds timeout() const {
    return facts_->tick * facts_->election_timeout_ticks;
  }

  std::shared_ptr<const node_facts> facts_;
  std::shared_ptr<const local_groups> groups_;
  std::shared_ptr<cluster_directory> cluster_;
  std::shared_ptr<const app_table> apps_;
  std::shared_ptr<const actors::apply_monitors> monitors_;
  std::function<bool()> is_adding_;
  std::shared_ptr<void> subscription_;

  // Only the loop uses these.
  inputs seen_;
  bool is_dirty_ = true;        ///< the records may need a correction
  bool has_caught_up_ = false;  ///< since the last correction
  request in_flight_ = request::none;
  clock::time_point retry_at_;

  actors::loop_actor loop_{"directory", actors::loop_actor::runs::detached};
  actors::inbox<directory_events> inbox_{loop_};
};

}  // namespace troupe::groups
