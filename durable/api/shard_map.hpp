// shard_map: what one client knows about one app: its shard count, its types' shard separators,
// and its lanes in each shard. Independent of what is sent to the shards. Thread-safe.
//
// The count starts as an assumption, and is checked only when a request seems to have gone to the
// wrong group. So an app with one shard needs no extra request.
// A separator is learned from the first shard that rejects an actor of the type, so the client's
// own declaration of that type does not matter.
//
// If the app has a group for each tenant, a node reports all separators in place of the count.
//
// A client first assumes one shard, whose group has the app's name. After unknown_group, or
// invalid_argument from one of several shards, it asks for the count, and resends if that differs.
// It learns a type's separator from the first rejection by a wrong shard. If a lost attempt may
// have run under the old count, a call without an idempotency key only asks for the reply in its
// lane, and ends with outcome_unknown if the new shard has none.
//
//   bound   tenants_max, above which a tenant is forgotten. Its next call takes one more round
//   trip.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

#include "durable/api/lane_pool.hpp"
#include "durable/encoding/schema.hpp"
#include "durable/protocol.hpp"
#include "troupe/group.hpp"

namespace troupe::durable {

/// The separators by type; null unless the app has a group for each tenant.
using tenant_layout = std::shared_ptr<const by_name<std::string>>;

/// Where an actor was believed to be.
struct shard_target {
  group shard;
  std::shared_ptr<lane_pool> lanes;
  std::uint32_t shard_count = 1;
  std::string type{};
  std::string separator{};
  tenant_layout tenants{};
  /// The key names no tenant. `shard` is then the app's own name, which fails like any wrong group,
  /// so that the layout is checked before this error counts.
  error no_tenant{};

  [[nodiscard]] bool may_be_wrong(error_code code) const {
    return code == error_code::unknown_group ||
           (code == error_code::invalid_argument && (shard_count > 1 || tenants));
  }
};

/// Create it with std::make_shared. In its functions, `app` is the group with the app's name.
class shard_map : public std::enable_shared_from_this<shard_map> {
 public:
  static constexpr std::size_t tenants_max = 16'384;

  explicit shard_map(std::function<std::uint64_t()> random, std::uint32_t shard_count = 1)
      : random_(std::move(random)), lanes_(shard_count) {}

  [[nodiscard]] shard_target find(const group& app, const actor_address& actor);
  /// The tenant's group for a list. In any other app, the target has only the shard count.
  [[nodiscard]] shard_target find_prefix(const group& app, const std::string& type,
                                         const std::string& prefix);
  /// For an error that may_be_wrong(). `done` gets code ok if the count or the separator has turned
  /// out different, and otherwise the error to go on with.
  void correct(const group& app, const shard_target& used, error why,
               std::chrono::milliseconds timeout, std::function<void(error)> done);
  /// Sends a query to the actor's shard, and again after a correction.
  void query(const group& app, const actor_address& actor, const raft::bytes& request,
             const query_options& options, completion done, int corrections_max = 3);

 private:
  /// Returns whether the error names a separator other than the one that was used.
  bool learn_separator(const shard_target& used, const error& why);
  [[nodiscard]] shard_target find(const group& app, const actor_address& actor, bool is_prefix);
  /// The mutex must be held.
  [[nodiscard]] shard_target find_tenant(const group& app, const actor_address& actor,
                                         bool is_prefix);
  [[nodiscard]] bool has_changed_since(const shard_target& used) const;
  /// For the response to the query for the count. Returns whether it differs from what was used.
  bool learn_layout(const shard_target& used, std::string_view response);

  const std::function<std::uint64_t()> random_;
  mutable std::mutex guard_;
  std::vector<std::shared_ptr<lane_pool>> lanes_;  ///< by shard; null until it is used
  std::map<std::string, std::string> separators_;  ///< by type
  tenant_layout tenants_;
  by_name<std::shared_ptr<lane_pool>> tenant_lanes_;
};

}  // namespace troupe::durable
