// app_views: pins the states of all shards of an app, on whichever nodes hold them, so that they
// belong together, and fetches them for a backup. A view may also have one group of any sort.
// Independent of HTTP and of the backup file. See docs/internals/backup.md.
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

namespace troupe::durable {

struct app_view {
  std::string name;
  std::vector<raft::node_id> holders;  ///< by shard
  std::uint32_t version = 0;           ///< the highest of its shards
  std::chrono::milliseconds held{};    ///< the longest that deliveries were held in one attempt
  bool is_registered = true;           ///< some node has the app's code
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
  /// The last command that some node has logged but not applied, of each group that it stores
  /// without its processor. A view of such a group is missing the commands up to there.
  [[nodiscard]] std::map<std::string, raft::log_index> unapplied_commands() const;
  /// See pinned_group::part().
  raft::expected<std::string, error> part(const std::string& view, raft::node_id holder,
                                          std::uint32_t shard, std::uint64_t number) const;
  /// Keeps the view from expiring.
  void keep(const std::string& view) const { tell_all("keep", view); }
  void drop(const std::string& view) const { tell_all("drop", view); }
  void stop();

 private:
  class attempt;
  void tell_all(const char* ask, const std::string& view) const;
  groups::call_result answer(const groups::call_message& request);
  groups::call_result pin_here(const std::string& view, const nlohmann::json& shards,
                               saved_as form);

  std::shared_ptr<node> node_;
  pinned_views local_;
  groups::node_calls calls_;  ///< last: its handlers use the others
};

}  // namespace troupe::durable
