// app_views: pins the states of all shards of an app, on whichever nodes hold them, so that they
// belong together, and fetches them for a backup. Independent of HTTP and of the backup file.
// See docs/internals/backup.md.
//
// Thread-safe. All functions block. A view lives on the nodes that hold its shards, so any node can
// continue with it.
#pragma once

#include <chrono>
#include <cstdint>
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

  /// Those of the directory, without versions. Does not block.
  [[nodiscard]] std::vector<codec::backup_app> apps() const;
  /// Every write that was acknowledged before this call is in the view. Errors: unknown_group; a
  /// retriable one if a shard has no leader or no healthy replica; refused if the channels do not
  /// fit together after several attempts.
  raft::expected<app_view, error> pin(const std::string& app);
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
  groups::call_result pin_here(const std::string& view, const nlohmann::json& shards);

  std::shared_ptr<node> node_;
  pinned_views local_;
  groups::node_calls calls_;  ///< last: its handlers use the others
};

}  // namespace troupe::durable
