// shard_map: what one client knows about one app: its shard count, its types' shard separators,
// and its lanes in each shard. Independent of what is sent to the shards. Thread-safe.
//
// The count starts as an assumption, and is checked only when a request seems to have gone to the
// wrong group. So an app with one shard needs no extra request.
// A separator is learned from the first shard that rejects an actor of the type, so the client's
// own declaration of that type does not matter.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <vector>

#include "durable/api/lane_pool.hpp"
#include "durable/protocol.hpp"
#include "troupe/group.hpp"

namespace troupe::durable {

/// Where an actor was believed to be.
struct shard_target {
  group shard;
  std::shared_ptr<lane_pool> lanes;
  std::uint32_t shard_count = 1;
  std::string type{};
  std::string separator{};

  [[nodiscard]] bool may_be_wrong(error_code code) const {
    return code == error_code::unknown_group ||
           (code == error_code::invalid_argument && shard_count > 1);
  }
};

/// Create it with std::make_shared. In its functions, `app` is the group with the app's name.
class shard_map : public std::enable_shared_from_this<shard_map> {
 public:
  explicit shard_map(std::function<std::uint64_t()> random, std::uint32_t shard_count = 1)
      : random_(std::move(random)), lanes_(shard_count) {}

  [[nodiscard]] shard_target find(const group& app, const actor_address& actor);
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
  [[nodiscard]] std::uint32_t count() const;
  void set_count(std::uint32_t shard_count);

  const std::function<std::uint64_t()> random_;
  mutable std::mutex guard_;
  std::vector<std::shared_ptr<lane_pool>> lanes_;  ///< by shard; null until it is used
  std::map<std::string, std::string> separators_;  ///< by type
};

}  // namespace troupe::durable
