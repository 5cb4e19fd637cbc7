// node_internals: the parts of a node, for code that works with CAF's headers: the node itself,
// actors of users, tests that end single roles.
#pragma once

#include <boost/asio/executor_work_guard.hpp>
#include <future>
#include <map>
#include <mutex>
#include <optional>
#include <set>
#include <thread>
#include <vector>

#include "actors/links/peer_link.hpp"
#include "actors/links/peer_listener.hpp"
#include "actors/loop_actor.hpp"
#include "cluster/cluster_parts.hpp"
#include "groups/address.hpp"
#include "groups/registry/registry.hpp"
#include "groups/registry/replica_waker.hpp"
#include "groups/requests/inbound_service.hpp"
#include "node/disk_keeper.hpp"
#include "node/node_protection.hpp"
#include "node/node_simulator.hpp"
#include "node/node_watchers.hpp"
#include "node/stored_groups.hpp"
#include "persistence/data_directory.hpp"
#include "troupe/node.hpp"

namespace troupe {

namespace placement {
struct app_record;
}

namespace groups {
struct app_spec;
class backup_services;
class content_checker;
class directory_keeper;
class group_changer;
class replica_keeper;
}  // namespace groups

/// What the registry gets, and the sockets and threads around it.
class node::internals : public groups::cluster_parts,
                        public groups::registry_options,
                        public std::enable_shared_from_this<node::internals> {
 public:
  /// As node::open(). `simulator` may be null, and must outlive the node.
  static raft::expected<std::unique_ptr<node>, start_failure> open(node_options options,
                                                                   node_simulator* simulator);
  explicit internals(node_options o, node_simulator* simulator = nullptr);
  ~internals();

  /// Empty on success.
  [[nodiscard]] std::optional<start_failure> start();
  enum class adds : std::uint8_t { one_group, kind };
  /// Every public function that adds a processor ends here. Errors: invalid_argument,
  /// duplicate_group, shutting_down.
  error add(kind_definition defined, adds what);
  /// On an I/O thread it returns before the replica has started. Requests wait for the replica.
  error add(groups::group_spec spec);
  /// Registers an app. The directory then decides which of its shards this node holds. Errors:
  /// invalid_argument, duplicate_group.
  error add_app(groups::app_spec app);
  /// From now on the node runs the worker apps of the directory. Call it once, after the program
  /// has added its own groups and apps.
  void host_worker_apps(std::function<groups::app_spec(const placement::app_record&)> make);
  /// For a group that is being removed: its name may be founded again. Blocks; idempotent.
  error forget_group(raft::group_id group);
  void hand_over_leadership(std::chrono::milliseconds patience);
  void finish_requests(std::chrono::milliseconds patience);
  /// Stops and drops `backups`, if there are any. Blocks.
  void end_backups();
  void stop();
  /// Leaves the stores as a stopped node does, so that the next start replays little. The node may
  /// go on.
  void settle();

  node_options options;
  std::uint64_t incarnation = 0;
  std::string roster_path;
  std::string lineage_path;
  std::string foundings_path;
  actors::published<groups::roster_keeper_actor> peer_table_keeper;
  std::mutex calls_guard;             ///< of the next three, which node's functions use
  std::set<std::string> dispensable;  ///< the groups that readiness ignores
  bool is_stop_called = false;
  std::shared_future<void> background_stop;  ///< valid if an own thread called stop() first
  std::mutex backups_guard;                  ///< of the next two; see backup/backup_services.hpp
  std::shared_ptr<groups::backup_services> backups;
  std::function<void()> stop_backups;
  std::shared_ptr<groups::local_backend> backend;
  std::shared_ptr<groups::neighbours> others;
  std::shared_ptr<groups::stored_groups> stored;
  std::shared_ptr<groups::replica_keeper> replicas;  ///< null without a directory
  std::shared_ptr<groups::directory_keeper> upkeep;
  std::shared_ptr<groups::group_changer> changer;
  std::shared_ptr<groups::inbound_service> inbound;
  groups::disk_keeper disk;
  groups::node_watchers watchers;
  std::unique_ptr<actors::peer_listener> listener;
  const std::size_t threads;
  boost::asio::io_context io;

  [[nodiscard]] caf::actor_system& system() { return *system_; }
  [[nodiscard]] groups::content_checker& checker() { return *checker_; }
  [[nodiscard]] std::optional<groups::registry_actor> registry();

 private:
  std::optional<start_failure> check();
  [[nodiscard]] std::shared_ptr<const groups::node_facts> make_facts() const;
  std::optional<start_failure> open_stores();
  void start_disk_keeper();
  std::optional<start_failure> look_for_copy();
  raft::expected<std::unique_ptr<persistence::state_store>, persistence::status> open_states();
  [[nodiscard]] bool is_one_of_several() const;
  std::optional<start_failure> open_roster();
  std::optional<start_failure> open_protection();
  std::optional<start_failure> listen();
  void start_stand_in(const std::string& name);
  /// Releases `turn`, a lock of adding_, before it waits.
  error add_to_registry(groups::group_spec spec, std::unique_lock<std::mutex> turn);
  [[nodiscard]] error check_unused(const groups::group_spec& spec) const;
  /// False, with a warning, if the node's actors cannot run while this thread waits.
  [[nodiscard]] bool may_wait_in(const char* function) const;
  void start_replica_keeper();
  void update_worker_apps();
  void update_shard_counts();
  void stop_for_name_conflict(const std::string& name);
  void start_shard(groups::group_spec spec);
  bool stop_shards(const std::set<raft::group_id>& ids);
  void start_content_checker();
  void start_registry();
  void registry_ended();
  void end_registry();
  void start_io();
  /// Call it before blocking until an actor has done something.
  void before_waiting();
  void give_up(const std::string& why, int exit_code);
  void ask_to_hand_over(const std::shared_ptr<std::set<std::string>>& asked,
                        std::function<void(std::size_t)> done);
  actors::peer_link_actor link_to(raft::node_id peer, const actors::ticker_actor& ticker);
  void messages_lost(raft::node_id peer, std::optional<raft::group_id> group);
  void watch_handshakes(actors::peer_link_options& link);
  void refused_by(raft::node_id peer, const codec::hello_reply& said);
  void let_another_lead_for(raft::node_id peer);

  node_simulator* simulator_;
  std::unique_ptr<persistence::data_directory> directory_;
  std::shared_ptr<groups::peer_table> nodes_;
  std::shared_ptr<groups::node_protection> protection_;
  persistence::copied_logs copied_;  ///< as found at the start
  /// Where others were when this node last ran, if the options say something else: either may be
  /// out of date.
  std::map<raft::node_id, groups::host_port> last_met_at_;

  caf::actor_system_config config_;
  std::unique_ptr<caf::actor_system> system_;
  std::optional<boost::asio::executor_work_guard<boost::asio::io_context::executor_type>> work_;
  std::vector<std::thread> io_threads_;
  groups::replica_waker replica_waker_;
  actors::loop_actor planner_{"planner", actors::loop_actor::runs::detached};

  std::mutex adding_;  ///< keeps a stand-in from being added ahead of the real processor
  std::mutex updating_apps_;
  std::mutex guard_;  ///< of what follows, and of the specs
  std::optional<groups::registry_actor> registry_;
  bool stopping_ = false;
  bool stopped_ = false;
  std::once_flag fatal_once_;

  std::shared_ptr<groups::content_checker> checker_;  ///< set once, by start()
};

}  // namespace troupe
