// cluster: a simulated cluster with its clients, as an operator sees it, and the checks that hold
// throughout a run. Functions let time pass as they need, and throw a violation if a check fails.
// Independent of the operator's mistakes and of the health rules.
#pragma once

#include <optional>

#include "tests/cluster/simulation/bank_ledger.hpp"
#include "tests/cluster/simulation/ledger.hpp"
#include "tests/cluster/simulation/relay_app.hpp"
#include "tests/cluster/simulation/worker_fleet.hpp"
#include "tests/cluster/simulation/world.hpp"

namespace troupe::simulated {

using names = std::set<std::string>;

inline constexpr auto repair_after = 15 * timeout;
/// For anything that should happen without an operator.
inline constexpr auto patience = 100 * timeout;

class cluster {
 public:
  using request = std::function<void(const node_access&, std::function<void(error)> done)>;

  cluster(std::uint64_t seed, bool is_verbose);

  /// Founds a cluster of three to five nodes with the app `shop`, and up to two processors:
  /// `orders` and `accounts`. With `has_workers`, also the `fleet`.
  void found(bool enables_placement, bool has_workers);
  /// Stops the clients, and compares each group with what they were told.
  void verify_writes();
  /// If `shop` has actors: waits until the message of each call so far has arrived, once and in
  /// order.
  void verify_messages();
  /// If there is a fleet: each of its shards must complete a call through one of `via` in time.
  void require_progress_of_workers(const node_set& via);

  /// With the program that is installed there.
  void start(node_id id);
  void restart(node_id id, const program& runs);
  /// The node and its data are gone.
  void destroy(node_id id);
  /// As `troupectl member add`. The node gets the wanted program, but is not started.
  void add_node(node_id id);
  [[nodiscard]] node_id unused_id() const;

  /// Repeats a request through the running members, but not `avoided`, until it succeeds.
  void insist(const std::string& what, const request& send, node_id avoided = {});
  void propose(const placement::command& command);
  /// One request. None if there is no response.
  template <class Answer, class Send>
  std::optional<Answer> ask(node_id via, const Send& send) {
    const auto answer = std::make_shared<std::optional<Answer>>();
    w.on(via,
         [&](const node_access& n) { send(n, [answer](Answer a) { *answer = std::move(a); }); });
    w.pass_until([&] { return answer->has_value(); }, patience);
    return *answer;
  }
  std::shared_ptr<const placement::directory> directory_on(node_id id);
  std::vector<std::string> not_ready(node_id id);

  /// Those of the wanted program and of `worker_apps`, the `tenants` and the directory.
  [[nodiscard]] names groups() const;
  /// The groups that none of `via` could use within `limit`.
  names unavailable(names groups, const node_set& via, duration limit);

  ledger writes;
  bank_ledger banks;
  bool has_transfers = false;  ///< clients let the banks pay each other
  node_set members;
  node_set destroyed;  ///< members whose data is gone
  node_set joiners;    ///< they start with --join
  program wanted;
  std::map<node_id, program> installed;
  /// Clients write to these too. Their shards count commands.
  std::map<std::string, placement::app_record> worker_apps;
  names tenants;  ///< clients write to these too
  std::set<raft::group_id> removed_tenants;
  /// With ledger::now: the index that each tenant's follower has read, until the tenant is gone.
  std::map<raft::group_id, raft::log_index> followed;
  /// Runs the worker app `post`. Clients call that too. There are no `worker_apps` beside it.
  std::optional<worker_fleet> fleet;

 private:
  void write(node_id via, const std::string& group, std::function<void(bool)> done);
  [[nodiscard]] std::vector<relay_app> apps_with_actors() const;
  /// None unless the group is a shard with actors.
  [[nodiscard]] std::optional<std::pair<relay_app, std::uint32_t>> relay_of(
      const std::string& group) const;
  [[nodiscard]] names shards_of_fleet() const;
  /// Those that clients write to.
  [[nodiscard]] names written_groups() const;
  relay_app::records records_of(const relay_app& app, std::uint32_t shard);
  void verify_messages_of(const relay_app& app);
  void keep_writing();
  void watch_lost_nodes();

  node_set founders_;
  bool are_clients_active_ = true;
  std::size_t writes_in_flight_ = 0;
  std::map<node_id, duration> intact_at_;  ///< when each was last running with all its links
  /// The same at the time when a directory first showed each record of being down.
  std::map<std::pair<node_id, std::uint64_t>, duration> intact_before_;

 public:
  world w;  ///< last, because its nodes call back when they stop
};

void require(bool holds, const std::string& otherwise);
std::string joined(const names& all);

}  // namespace troupe::simulated
