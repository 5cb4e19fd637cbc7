// app_views: pins the states of all shards of an app, on whichever nodes hold them, so that they
// belong together, and fetches them for a backup. A view may also have a batch of independent
// groups. Independent of HTTP and of the backup file. See docs/internals/backup.md.
//
// Thread-safe. All functions block. A view lives on the nodes that hold its shards, so any node can
// continue with it.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "backup/node_calls.hpp"
#include "backup/pinned_views.hpp"
#include "backup/rules/job_report.hpp"
#include "cluster/placement/directory/records.hpp"

namespace troupe::durable {

struct app_view {
  std::string name;
  std::vector<raft::node_id> holders;  ///< by shard
  std::uint32_t version = 0;           ///< the highest of its shards
  std::chrono::milliseconds held{};    ///< the longest that deliveries were held in one attempt
  bool is_registered = true;           ///< some node has the app's code
};

struct group_export {
  groups::job_outcome outcome = groups::job_outcome::done;
  std::string message{};  ///< the warning, or the cause of the failure
  raft::node_id holder{};
  bool is_registered = true;
  std::vector<std::string> parts{};  ///< the first ones, and all of a small group
};

struct group_exports {
  std::string view;                    ///< empty if no part is left to fetch
  std::vector<group_export> groups{};  ///< their positions are their shard numbers in the view
  bool is_directory_current = true;
};

class app_views {
 public:
  explicit app_views(std::shared_ptr<node> running);

  /// The apps and kinds of the directory. Only a kind has its version. Does not block.
  [[nodiscard]] std::vector<codec::backup_app> apps() const;
  /// Every write that was acknowledged before this call is in the view. Errors: unknown_group; a
  /// retriable one if a shard has no leader or no healthy replica; refused if the channels do not
  /// fit together after several attempts.
  raft::expected<app_view, error> pin(const std::string& app);
  /// The same for a group that is saved by itself. It is shard 0 of the view.
  raft::expected<app_view, error> pin_group(const std::string& group);
  /// Up to groups_per_batch groups that are saved by themselves, each with its own outcome. Waits
  /// up to `patience` for the leader of one that has a majority, and otherwise takes its best
  /// replica. After an error, as when a node fails, try again.
  raft::expected<group_exports, error> export_groups(const std::vector<std::string>& names,
                                                     std::chrono::milliseconds patience);
  /// For a shard of an app that no node runs: why a view may be missing writes, or else empty.
  [[nodiscard]] std::string missing_writes(const std::string& shard) const;
  /// See pinned_group::part().
  raft::expected<std::string, error> part(const std::string& view, raft::node_id holder,
                                          std::uint32_t shard, std::uint64_t number) const;
  /// Keeps the view from expiring.
  void keep(const std::string& view) const { tell_all("keep", view); }
  void drop(const std::string& view) const { tell_all("drop", view); }
  void stop();

 private:
  struct wanted_shard {
    std::string name;
    raft::group_id id;
    placement::node_list candidates{};  ///< not tried yet, best first
    raft::log_index held_at{};          ///< the replica must have applied this entry
    bool may_be_impaired = false;
    raft::node_id holder{};  ///< once it is pinned
  };
  class attempt;
  class batch;
  /// Those of the `holders` that this node reaches, beginning with itself.
  [[nodiscard]] placement::node_list reached_among(const placement::node_list& holders) const;
  /// Asks the next candidate of each shard that is not pinned yet, until none is left.
  void pin_on_candidates(const std::string& view, saved_as form,
                         std::vector<wanted_shard>& shards) const;
  void tell_all(const char* ask, const std::string& view) const;
  groups::call_result answer(const groups::call_message& request);
  groups::call_result pin_here(const std::string& view, const nlohmann::json& shards,
                               saved_as form);
  groups::call_result first_parts(const std::string& view, const nlohmann::json& shards);
  [[nodiscard]] groups::call_result describe_replicas(const nlohmann::json& ids) const;

  std::shared_ptr<node> node_;
  pinned_views local_;
  groups::node_calls calls_;  ///< last: its handlers use the others
};

}  // namespace troupe::durable
