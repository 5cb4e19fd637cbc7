// app_view: the pinned states of all shards of an app, from which a backup reads. The nodes drop it
// when this object is destroyed, or else after a minute. Independent of the backup file.
#pragma once

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "apps/ctl/commands.hpp"
#include "codec/backup_format.hpp"

namespace troupe::apps {

using apps_by_name = std::map<std::string, codec::backup_app>;

/// The apps and kinds of the directory; none in a cluster without one. Only kinds have versions.
raft::expected<apps_by_name, failure> ask_for_apps(session& s);

/// After a restore: warns of each of the `saved` kinds that did not get its replicas and zones
/// back.
void warn_of_other_layouts(session& s, const std::vector<codec::backup_app>& saved);

/// A resharding makes a backup fail in many ways, such as with a group that no longer exists. So if
/// one of the `apps` is being resharded, or has another count now, the failure names that first.
failure explain_by_resharding(session& s, const apps_by_name& apps, failure why);

/// Rejects the name of a single shard, which is consistent only with all others.
outcome check_whole_apps(const std::vector<std::string>& groups,
                         const std::vector<codec::backup_app>& apps);

/// All groups of the kind, sorted.
raft::expected<std::vector<std::string>, failure> ask_for_groups(session& s,
                                                                 const std::string& kind);

class app_view {
 public:
  /// If a shard stays without a leader, takes the app's best replicas, with a `warning`.
  static raft::expected<std::unique_ptr<app_view>, failure> pin(session& s,
                                                                const codec::backup_app& app);
  app_view(session& s, const codec::backup_app& listed, const nlohmann::json& pinned);
  ~app_view();
  app_view(const app_view&) = delete;
  app_view& operator=(const app_view&) = delete;

  /// False if no running node has any data of the shard.
  [[nodiscard]] bool has_shard(std::uint32_t shard) const { return nodes_.at(shard) != 0; }
  [[nodiscard]] bool has_any_shard() const;
  /// Append a part's number to it.
  [[nodiscard]] std::string part_target(std::uint32_t shard) const;
  /// Call it often: it sends a request only when one is due.
  void keep();

  const codec::backup_app app;
  const std::uint64_t held_ms;
  const bool is_registered;
  const std::string warning;  ///< why writes or messages may be missing; empty if none can

 private:
  session& session_;
  std::string target_;
  std::vector<std::uint64_t> nodes_;
  cluster_client::clock::time_point kept_ = cluster_client::clock::now();
};

}  // namespace troupe::apps
