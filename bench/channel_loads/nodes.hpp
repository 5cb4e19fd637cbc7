// nodes: a cluster in this process for bench/channels and bench/interfaces, and a way to keep it
// busy. Every function throws std::runtime_error if a request fails.
#pragma once

#include <cstddef>
#include <filesystem>
#include <functional>
#include <memory>
#include <vector>

#include "troupe/node.hpp"

namespace troupe::bench {

void require(const error& why);

class nodes {
 public:
  /// Returns once they are ready. `add` gives a node its kinds and apps. With `first_leads`, the
  /// other nodes have a lower election priority.
  nodes(const std::filesystem::path& directory, std::size_t count,
        const std::function<error(node&)>& add, feature_level level_max = node_options{}.level_max,
        bool first_leads = false);

  [[nodiscard]] node& at(std::size_t number) const { return *all_[number % all_.size()]; }

 private:
  std::vector<std::unique_ptr<node>> all_;
};

/// Starts request `number`, which must call `done` once.
using request_starter = std::function<void(std::size_t number, std::function<void(error)> done)>;

/// Calls `begin` where the first requests must start, such as in an actor.
using request_launcher = std::function<void(const std::function<void()>& begin)>;

/// Runs `count` requests, `in_flight` at a time. Without `launch`, they start on this thread.
void run_requests(std::size_t count, std::size_t in_flight, const request_starter& start,
                  const request_launcher& launch = {});

}  // namespace troupe::bench
