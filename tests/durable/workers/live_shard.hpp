// live_shard: a worker_shard whose app has a workflow with live runs, and a test as its worker.
#pragma once

#include "durable/shard/storage/rows.hpp"
#include "tests/durable/workers/worker_shard.hpp"

namespace troupe::durable::worker_test {

/// described_app() with the workflow `Flow`. It has the input `plan`, the signal `go` with the
/// parameter `text`, and a string as its result.
json live_app(std::uint32_t version = 1, std::uint32_t shards = 1);

call_command flow_call(const registration& app, const std::string& key, const std::string& name,
                       const json& params = json::object());
/// The response to `status` or `steps`.
json flow_query(const worker_shard& shard, const std::string& key, const std::string& name);
/// As a worker sees it; null if the run needs none. It is for any worker if `absent` is its owner.
json flow_turn(const worker_shard& shard, const std::string& key, const std::string& absent = {});
std::size_t count_rows(const worker_shard& shard, row_kind kind);

class live_shard : public worker_shard {
 public:
  explicit live_shard(registration_ptr first = registered(live_app()), std::uint32_t index = 0,
                      shard_limits limits = {},
                      codec::group_level first_level = codec::newest_group_level)
      : worker_shard(std::move(first), index, limits, first_level) {}
  explicit live_shard(codec::group_level first_level)
      : worker_shard(registered(live_app()), 0, {}, first_level) {}

  call_reply send(const std::string& key, const std::string& name,
                  const json& params = json::object()) {
    return call(flow_call(*app, key, name, params));
  }
  [[nodiscard]] json status_of(const std::string& key) const {
    return flow_query(*this, key, "status");
  }
  [[nodiscard]] json turn(const std::string& key) const { return flow_turn(*this, key); }
  /// The kinds of the records in the run's turn, separated by spaces.
  [[nodiscard]] std::string news(const std::string& key) const;

  /// Finishes the turn with exactly this append. Returns whether the shard has accepted it.
  bool finish_run(const json& turn, const json& append, const std::string& worker = "w");
  /// Finishes the run's turn with these records, which are JSON separated by commas.
  void append(const std::string& key, const std::string& records);
  void start(const std::string& key, const std::string& records);

  std::vector<std::string> problems;  ///< of the last append
};

// Records for append().
std::string step_record(std::uint32_t number, const std::string& kind,
                        const std::string& more = "");
std::string attempt_record(std::uint32_t step);
std::string result_record(std::uint32_t step, const std::string& state = "completed",
                          const std::string& text = "1");
std::string deliver_record(std::uint32_t step, const std::string& more = "");
std::string end_record(const std::string& phase);

}  // namespace troupe::durable::worker_test
