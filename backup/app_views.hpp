// app_views: pins the states of all shards of an app, on whichever nodes hold them, so that they
// belong together, and fetches them for a backup. A view may also have a batch of independent
// groups. Independent of HTTP and of the backup file. See docs/internals/backup.md.
//
// Thread-safe. All functions block. A view lives on the nodes that hold its shards.
//
// An app that no node registers cannot be held. Neither can one with a shard that stays without a
// leader or a healthy replica. Each shard is then pinned on the replica that has applied the most,
// and one without any is saved empty. The client takes no part in a hold, so killing it holds
// nothing up.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "actors/channels/channel_check.hpp"
#include "backup/node_calls.hpp"
#include "backup/pinned_views.hpp"
#include "backup/rules/backup_contents.hpp"
#include "cluster/placement/directory/records.hpp"

namespace troupe::groups {
class group_entry;
}

namespace troupe::durable {

struct app_view {
  std::string name;
  std::vector<raft::node_id> holders;  ///< by shard; none if no running node has its data
  std::uint32_t version = 0;           ///< the highest of its shards
  std::chrono::milliseconds held{};    ///< the longest that deliveries were held in one attempt
  bool is_registered = true;           ///< some node has the app's code
  std::string warning{};               ///< why writes or messages may be missing; empty if none can
};

struct group_export {
  groups::job_outcome outcome = groups::job_outcome::done;
  std::string message{};  ///< the warning, or the cause of the failure
  raft::node_id holder{};
  std::vector<std::string> parts{};  ///< the first ones, and all of a small group
  raft::group_id id{};               ///< only of a kind's group
  bool was_awaited_in_vain = false;  ///< it has a majority, but no leader has responded
};

struct group_exports {
  std::string view;                    ///< empty if no part is left to fetch
  std::vector<group_export> groups{};  ///< their positions are their shard numbers in the view
  bool is_directory_current = true;
  bool uses_channels = false;  ///< any of the groups; known once the first parts are fetched
};

/// How long a batch waits for the leaders of its groups.
struct leader_wait {
  std::chrono::milliseconds patience{};
  std::set<std::string> hopeless{};  ///< not at all for these groups
};

inline constexpr const char* views_part = "#views";

using replicas_by_id = std::map<std::uint64_t, std::vector<groups::seen_replica>>;

/// What the nodes hold that the directory may not list.
struct stored_names {
  std::set<std::string> fixed;          ///< founded and running, or unregistered
  std::map<std::string, bool> unknown;  ///< placed groups, and whether a node runs them
};

/// The apps and kinds of the directory. Only a kind has its version.
std::vector<codec::backup_app> apps_to_save(const placement::directory& state);

/// Whether uses_channels() holds for a replica on any node that responds. Blocks.
bool cluster_uses_channels(node& on);

class app_views {
 public:
  explicit app_views(std::shared_ptr<node> running);

  /// apps_to_save() of this node's directory. Does not block.
  [[nodiscard]] std::vector<codec::backup_app> apps() const;
  /// Every write that was acknowledged before this call is in the view, unless no node runs the app
  /// and the view has a warning. Errors: unknown_group; a retriable one if a shard has no leader or
  /// no healthy replica; refused if the channels do not fit together after several attempts.
  raft::expected<app_view, error> pin(const std::string& app);
  /// For an app that pin() cannot save: takes the best replica of each shard, without a hold.
  raft::expected<app_view, error> pin_best_replicas(const std::string& app);
  /// Pins up to groups_per_batch groups, each with its own outcome. Waits for the leader of one
  /// that has a majority, and otherwise takes its best replica. After an error, as when a node
  /// fails, try again.
  [[nodiscard]] raft::expected<group_exports, error> pin_groups(
      const std::vector<std::string>& names, const leader_wait& wait) const;
  /// Only waits like pin_groups(). Returns the groups for which that was in vain.
  [[nodiscard]] std::set<std::string> await_leaders(const std::vector<std::string>& names,
                                                    const leader_wait& wait) const;
  /// Drops the view if they are all of it.
  [[nodiscard]] error fetch_first_parts(group_exports& pinned) const;
  /// Of those groups that have a holder. Call it before fetch_first_parts().
  [[nodiscard]] raft::expected<std::vector<actors::saved_channels>, error> fetch_channels(
      const std::vector<std::string>& names, const group_exports& pinned) const;
  /// pin_groups() and fetch_first_parts().
  [[nodiscard]] raft::expected<group_exports, error> export_groups(
      const std::vector<std::string>& names, std::chrono::milliseconds patience) const;
  /// For these two, a peer that does not respond is like one that is down.
  [[nodiscard]] raft::expected<replicas_by_id, error> ask_for_replicas(
      const std::vector<std::uint64_t>& ids, placement::node_list* responded = nullptr) const;
  [[nodiscard]] raft::expected<stored_names, error> ask_for_stored() const;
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
    raft::node_id holder{};      ///< once it is pinned
    bool may_be_absent = false;  ///< no running node has its data
  };
  class attempt;
  class batch;
  raft::expected<app_view, error> pin_app(const std::string& app, bool takes_best);
  /// Makes each shard's best replica its only candidate. Returns why it may be missing writes.
  raft::expected<std::vector<std::string>, error> choose_best(
      std::vector<wanted_shard>& shards) const;
  /// Those of the `holders` that this node reaches, beginning with itself.
  [[nodiscard]] placement::node_list reached_among(const placement::node_list& holders) const;
  /// Asks the next candidate of each shard that is not pinned yet, until none is left.
  void pin_on_candidates(const std::string& view, saved_as form,
                         std::vector<wanted_shard>& shards) const;
  /// Adds the rows of the `shards` on `holder` to `saved`, which is indexed by shard.
  [[nodiscard]] error fetch_channels_from(raft::node_id holder, const std::string& view,
                                          std::vector<std::size_t> shards,
                                          std::vector<actors::saved_channels>& saved) const;
  void tell_all(const char* ask, const std::string& view) const;
  groups::call_result answer(const groups::call_message& request);
  groups::call_result pin_here(const std::string& view, const nlohmann::json& shards,
                               saved_as form);
  /// False if the replica has yet to apply the wanted index. Otherwise adds the shard's number to
  /// `pinned`, if it could be pinned.
  bool try_to_pin(const std::string& view, const nlohmann::json& shard, saved_as form,
                  nlohmann::json& pinned);
  groups::call_result first_parts(const std::string& view, const nlohmann::json& shards);
  groups::call_result channel_pages(const std::string& view, const nlohmann::json& shards,
                                    std::string from);
  [[nodiscard]] groups::call_result describe_channel_use() const;
  [[nodiscard]] groups::call_result describe_replicas(const nlohmann::json& ids) const;
  [[nodiscard]] groups::call_result describe_stored() const;
  static bool is_healthy_replica(const groups::group_entry& entry);

  std::shared_ptr<node> node_;
  pinned_views local_;
  groups::node_calls calls_;  ///< last: its handlers use the others
};

}  // namespace troupe::durable
