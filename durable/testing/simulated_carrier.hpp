// simulated_carrier: runs a group's channel_sender for one term of a simulated leader: carries out
// its requests in virtual time. Independent of Raft, and of what the messages mean.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <set>

#include "groups/channels/channel_sender.hpp"

namespace troupe::durable {

class simulated_cluster;
class simulated_member;

/// Its member destroys it when the term ends. Results that arrive later are dropped.
class simulated_carrier : public std::enable_shared_from_this<simulated_carrier> {
 public:
  using duration = std::chrono::milliseconds;

  simulated_carrier(simulated_cluster& cluster, simulated_member& member,
                    const codec::channel_summary& summary);

  void notice(const actors::channel_news& news) { sender_.notice(news); }
  /// Returns how long the member may sleep.
  duration step();

 private:
  [[nodiscard]] std::uint64_t now_ms() const;
  void start(const groups::channel_request& request);
  void carry_out(const groups::channel_request& request);
  void sometimes_repeat(const groups::channel_request& request);
  void complete(std::uint64_t id, const result& outcome);
  /// Calls `input` after `delay` if this carrier still exists, and then lets the member react.
  void later(duration delay, std::function<void(simulated_carrier&)> input);

  simulated_cluster& cluster_;
  simulated_member& member_;
  const raft::term term_;
  groups::channel_sender sender_;
  std::set<std::uint64_t> in_flight_;
};

}  // namespace troupe::durable
