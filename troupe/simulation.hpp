// simulation: a cluster on the calling thread, in virtual time, with its state in memory. It runs
// the real Raft core, processor hosts, sessions, channels, shard, driver and client retries; the
// network, disks, clocks and the directory of groups are models. Independent of test frameworks.
//
// The same seed and the same calls give the same run. After each log entry it compares the writes
// and responses of all replicas, also when a restarted node replays its log, and throws failure if
// they differ. It also does if they send different messages, or if a hook throws, which a node only
// logs. Callbacks and CAF actors run on the calling thread, while the simulation runs.
//
// The handle in a processor's group_context belongs to its node: a partition stops its requests,
// and after kill() its completions are never called. Unlike a real process, a killed node runs its
// destructors, and a CAF processor that was leading also gets leader_stopped().
#pragma once

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "troupe/app.hpp"
#include "troupe/kinds.hpp"
#include "troupe/processor.hpp"
#include "troupe/test_cluster.hpp"

namespace troupe::groups {
/// caf.hpp defines it.
template <class Make>
kind_definition actor_definition_of(const std::string& name, Make make);
}  // namespace troupe::groups

namespace troupe::durable {
class shard;
class simulated_catalog;
class simulated_cluster;
class simulated_member;
class simulation_hooks;
struct commit_summary;
struct simulated_backup;

template <class Request, class Handler>
effect_definition define_stub(Handler handler) {
  using returned = std::invoke_result_t<Handler&, Request, const attempt&>;
  using value = typename without_outcome<std::remove_cvref_t<returned>>::type;
  auto run = [handler = std::move(handler)](std::string_view bytes, const attempt& a) mutable {
    return encode_result_of(
        [&] { return handler(decode_or_fail<Request>("the effect", bytes), a); });
  };
  return {.name = std::string(Request::troupe_name()),
          .result = &type_of<value>,
          .run = std::move(run)};
}
}  // namespace troupe::durable

namespace troupe::testing {

struct simulation_options {
  int nodes = 3;  ///< 1 to 9
  int zones = 1;  ///< at most `nodes`
  /// 3 or 5 enables placement, so each shard has that many replicas, spread over the zones. With 0,
  /// every node holds every shard.
  int replicas = 0;
  random_seed seed{};
  /// Sometimes runs an effect twice, and proposes the command of a driver or a channel again later,
  /// as overlapping leaders would.
  bool repeats = true;
  /// Internal: replaces a hashed shard, to change its limits or to plant a bug.
  std::function<std::shared_ptr<durable::shard>(std::shared_ptr<const durable::app_definition>,
                                                std::function<void(const durable::commit_summary&)>,
                                                std::uint32_t index)>
      make_shard{};
  durable::simulation_hooks* hooks = nullptr;  ///< internal: for the explorer
};

/// An effect that was attempted at least once.
template <class Request>
struct recorded_effect {
  Request request;
  std::string key;  ///< attempt::key
  int attempts = 0;
};

/// Each group counts as a shard, in the order of creation, so a removal renumbers the later ones.
class simulation final : public test_cluster, private group_catalog {
 public:
  /// Without a group; see add().
  explicit simulation(const simulation_options& options = {});
  /// The others return when every shard has a leader. With shard_per_tenant() there is none yet.
  explicit simulation(const app& tested, const simulation_options& options = {});
  /// For a plain processor. `make` must return a new object whenever a node starts.
  explicit simulation(std::function<std::shared_ptr<processor>()> make,
                      const simulation_options& options = {});
  /// For a kind and its first group, named `KIND:KEY`.
  simulation(const processor_factory& make, const std::string& group,
             const simulation_options& options = {});
  /// The same with a kind_definition, also one from actor_kind(). The group's ID is 1.
  simulation(const kind_definition& kind, const std::string& group,
             const simulation_options& options = {});
  /// For a processor that is a CAF actor; include caf.hpp. `make` is the last argument of
  /// add_actor() or add_actor_processor(), or of their forms for kinds if `group` is `KIND:KEY`.
  /// The actor and its children run in virtual time, so none of them may be detached or blocking.
  /// If it exits, the simulation prints the reason and restarts that replica after 200 ms. Its type
  /// comes from the first parameter of `make`, so write that as Actor::pointer, not auto.
  template <class Make>
  simulation(const std::string& group, Make make, const simulation_options& options = {})
      : simulation(options, nullptr) {
    add_first(group, [make = std::move(make)](const std::string& name) {
      return groups::actor_definition_of(name, make);
    });
    start_all();
  }
  ~simulation() override;

  // These add to every node, like the functions of a node. A simulation of an app takes none.

  /// A group that is on every node. Returns when it has a leader.
  void add(std::function<std::shared_ptr<processor>()> make);
  /// Likewise; `make` is the last argument of add_actor() or add_actor_processor().
  template <class Make>
  void add_actor(const std::string& group, Make make) {
    add_fixed(group, groups::actor_definition_of(group, std::move(make)));
  }
  /// A kind, also one from actor_kind(). It has no group until catalog() creates one.
  void add(const kind_definition& kind);

  using test_cluster::group;
  /// Its commands have this command::caller. The group need not exist yet.
  [[nodiscard]] troupe::group group(const std::string& name, const std::string& caller = {});
  using test_cluster::leader;
  [[nodiscard]] int leader(const std::string& group) { return leader(shard_of(group)); }
  using test_cluster::shard_of;
  [[nodiscard]] int shard_of(const std::string& group) const;
  /// Creates, removes and lists the groups of kinds, and an app's tenants. Pass its futures to
  /// await(). It rejects place_kind() and set_quota().
  [[nodiscard]] group_catalog& catalog() { return *this; }

  bool run_until(const std::function<bool()>& is_done, duration timeout) override;
  [[nodiscard]] pending_work pending() override;
  [[nodiscard]] int shards() const override;
  /// The nodes that hold the shard. Replicas never move in a simulation.
  [[nodiscard]] std::vector<int> replicas_of(int shard) const;
  [[nodiscard]] std::vector<int> replicas_of(const std::string& group) const {
    return replicas_of(shard_of(group));
  }

  /// The true time. It starts at the same date in every simulation.
  [[nodiscard]] time_point now() const;
  /// Sets how far the node's wall clock is ahead of the true time; negative if it is behind.
  void set_clock_offset(int node, duration offset);

  /// Stops a running node without losing its memory, as SIGSTOP does, until resume() or kill().
  void pause(int node);
  void resume(int node);

  /// The effects of this type in the order of their first attempts, one for each attempt::key.
  template <class Request>
  [[nodiscard]] std::vector<recorded_effect<Request>> effects() const {
    std::vector<recorded_effect<Request>> all;
    for (const auto& e : encoded_effects(std::string(Request::troupe_name()))) {
      all.push_back({durable::decode_or_fail<Request>("the effect", e.request), e.key, e.attempts});
    }
    return all;
  }
  /// The app's own effect handlers never run. An effect without a result succeeds unless it has a
  /// stub; one with a result needs a stub. `handler` is like that of app::effect(), so it is
  /// retried if it throws. It may return any version of the result.
  template <class Request, class Handler>
  void stub(Handler handler) {
    add_stub(durable::define_stub<Request>(std::move(handler)));
  }

  /// Restarts one node with another version of the app, which must support the active version. The
  /// highest version that all nodes support becomes active.
  void upgrade(int node, const app& next);
  /// Upgrades the nodes one after the other.
  void rolling_upgrade(const app& next);

  using backup_ptr = std::shared_ptr<const durable::simulated_backup>;
  /// A consistent copy of all shards, which need a leader. Runs the simulation.
  [[nodiscard]] backup_ptr backup();
  /// Replaces all nodes by a new cluster with these groups and states. An app is then stopped until
  /// start_app().
  void restore(const backup_ptr& from);
  /// Restores into this cluster, as `troupectl restore --replace` does. A node that is paused or
  /// down keeps its old state until it catches up. An app with hashed shards is then stopped
  /// if it has several. A removed group comes back, and one that the backup does not name stays.
  /// With `shards_done`, the restore stays unfinished after that many shards.
  void restore_in_place(const backup_ptr& from, std::optional<int> shards_done = {});
  void start_app();
  /// Restarts the shard from the state of one running replica, as `troupectl rescue` does. Whatever
  /// that replica has not applied is lost.
  void rescue(int shard, int survivor);

  /// Internal.
  [[nodiscard]] std::shared_ptr<durable::app_client> app_client() override;
  [[nodiscard]] troupe::group shard_group(int shard) override;
  [[nodiscard]] int current_leader(int shard) override;
  [[nodiscard]] durable::simulated_cluster& cluster() const { return *cluster_; }

 private:
  using definer = std::function<kind_definition(const std::string& group)>;

  /// The nodes are down. `tested` may be null.
  simulation(const simulation_options& options, const app* tested);

  void ask_catalog(const codec::catalog_request& request, duration timeout,
                   completion done) override;
  [[nodiscard]] int shard_of_key(std::string_view type, std::string_view key,
                                 std::string_view separator) const override;
  [[nodiscard]] bool is_idle() override;
  [[nodiscard]] bool is_running(int node) override;
  void start_node(int node) override;
  void kill_node(int node) override;
  void set_link(int node, int peer, bool is_cut) override;
  void set_unreliable(bool is_unreliable) override;

  [[nodiscard]] std::vector<recorded_effect<std::string>> encoded_effects(
      const std::string& name) const;
  void add_stub(durable::effect_definition added);
  /// Adds the group, and its kind if it has one.
  void add_first(const std::string& group, const definer& define);
  void add_fixed(const std::string& group, const kind_definition& defined);
  void start_all();
  void command_shard(int shard, const durable::shard_command& command);
  /// The cluster's number for the shard, which no removal changes.
  [[nodiscard]] std::uint32_t number_of(int shard) const;
  /// Waits for a leader that has applied every acknowledged command.
  [[nodiscard]] durable::simulated_member& ready_leader(std::uint32_t number);

  // These three return false if the states do not belong together.
  [[nodiscard]] bool try_to_save_shards(durable::simulated_backup& saved);
  [[nodiscard]] bool try_to_save_groups(durable::simulated_backup& saved);
  [[nodiscard]] bool pin_groups(durable::simulated_backup& saved);
  void command_channels(std::uint32_t number, const raft::bytes& command);
  void check_backup(const backup_ptr& from) const;
  /// The number for each saved group. Creates the missing ones, in place of any later tenant.
  [[nodiscard]] std::vector<std::uint32_t> groups_for(const durable::simulated_backup& from,
                                                      bool is_in_place);
  void replace_shards(const durable::simulated_backup& from, std::optional<int> shards_done);
  void thaw(const std::vector<std::uint32_t>& numbers);

  simulation_options options_;
  std::shared_ptr<durable::simulated_cluster> cluster_;
  std::unique_ptr<durable::simulated_catalog> catalog_;
  std::shared_ptr<durable::app_client> client_;
  std::uint64_t restores_ = 0;
};

}  // namespace troupe::testing
