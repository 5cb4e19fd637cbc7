// worker_fleet: the workers of a relay_app that is a worker app. They exchange the protocol's JSON
// with real nodes, and move on after a failure as the SDKs do. Independent of what is checked.
#pragma once

#include <memory>
#include <vector>

#include "tests/cluster/simulation/relay_app.hpp"
#include "tests/cluster/simulation/world.hpp"

namespace troupe::simulated {

class worker_fleet {
 public:
  worker_fleet(world& around, relay_app app) : world_(around), app_(std::move(app)) {}

  [[nodiscard]] const relay_app& app() const { return app_; }
  /// 0 until a worker has registered.
  [[nodiscard]] std::uint64_t registration() const { return registration_; }

  /// Half of the workers are behind a proxy that sends each request to a random node.
  void start_one();
  /// The oldest falls silent, and keeps its turns.
  void kill_one();
  /// The oldest does nothing for this long, and then returns its results.
  void pause_one(duration time);

 private:
  class worker;

  world& world_;
  relay_app app_;
  std::uint64_t registration_ = 0;
  std::size_t killed_ = 0;
  std::vector<std::shared_ptr<worker>> workers_;
};

}  // namespace troupe::simulated
