// app_view: what the apps of a simulated cluster are doing and waiting for, as their shards'
// leaders know it. Changes nothing.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "apps/simulator/http_cluster.hpp"
#include "durable/protocol.hpp"

namespace troupe::simulated {

class app_view {
 public:
  explicit app_view(http_cluster& cluster);

  /// None if the shard has no leader. With an empty `app`, of the first.
  [[nodiscard]] node_id leader_of(const std::string& app, std::uint32_t shard) const;
  /// Whether work is in progress, or waits for a worker that is connected.
  [[nodiscard]] bool is_busy() const { return is_busy_; }
  /// Whether an actor waits for the retry of a handler that has thrown. That is not being busy.
  [[nodiscard]] bool has_throwing_handler() const;
  /// Changes with each commit.
  [[nodiscard]] std::uint64_t position() const { return position_; }
  /// With delayed messages. Leaves out those that only delete a finished run.
  [[nodiscard]] std::vector<durable::work_item> timers() const;
  [[nodiscard]] std::vector<durable::work_item> dead_letters() const;

 private:
  struct led_shard {
    std::string app;
    node_id leader;
    durable::shard_status status;
    const persistence::memory_keys* rows;
  };

  void add_shards_led_by(http_cluster& cluster, node_id id);

  std::vector<led_shard> shards_;
  bool is_busy_ = false;
  std::uint64_t position_ = 0;
};

}  // namespace troupe::simulated
