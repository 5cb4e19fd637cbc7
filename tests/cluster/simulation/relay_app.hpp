// relay_app: a real durable app with one actor in each shard. An actor records each call, and
// passes it on to the actor of the next shard, which records it too. Independent of the simulation.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>

#include "troupe/node.hpp"
#include "troupe/outcome.hpp"

namespace troupe::simulated {

struct relay_app {
  /// Both in the order of arrival, and in the format of ledger::compare().
  struct records {
    std::string calls;
    std::string messages;
  };

  std::string name;
  std::uint32_t shards = 1;

  [[nodiscard]] std::uint32_t next(std::uint32_t shard) const { return (shard + 1) % shards; }

  /// Adds `text` to one of the records.
  static void record(std::string& all, const std::string& text);

  error add_to(node& host, std::uint32_t version) const;
  /// With the retries of a troupe::ref.
  void call(node& via, std::uint32_t shard, const std::string& text,
            std::chrono::milliseconds limit, completion done) const;
  void read(node& via, std::uint32_t shard, std::function<void(outcome<records>)> done) const;
};

}  // namespace troupe::simulated
