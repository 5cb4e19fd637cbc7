// resharder: takes this node's steps in the reshardings that the directory records, and continues
// them after a restart. No node coordinates the others. Independent of who began them; rules.hpp
// has the decisions, and docs/internals/backup.md#resharding the argument.
//
// Thread-safe. The steps run on a detached loop, one build at a time.
#pragma once

#include <atomic>
#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "actors/loop_actor.hpp"
#include "backup/node_calls.hpp"
#include "backup/resharding/build_record.hpp"
#include "cluster/placement/directory/commands.hpp"

namespace troupe::groups {

class resharder {
 public:
  /// Null for a node without a directory, which has no apps.
  static std::shared_ptr<resharder> start(const std::shared_ptr<node>& running);
  explicit resharder(std::shared_ptr<node> running);

  [[nodiscard]] node& own_node() const { return *node_; }
  /// To the resharders of all nodes. They respond to `describe` and `rows`.
  [[nodiscard]] const node_calls& calls() const { return calls_; }
  void stop();

 private:
  using time_point = actors::loop_actor::time_point;
  using attempt_record = placement::resharding_record;

  time_point step();
  void advance(const placement::directory& state, const placement::app_record& app,
               const attempt_record& attempt);
  /// A retriable error or outcome_unknown: call it again.
  [[nodiscard]] error build(const placement::directory& state, const placement::app_record& app,
                            const attempt_record& attempt);
  [[nodiscard]] error prepare(const placement::app_record& app, const attempt_record& attempt);
  /// Whether the directory still waits for this attempt's shards, as far as this node knows.
  [[nodiscard]] bool is_wanted(const std::string& app, std::uint64_t number) const;
  void note_read(const std::string& app, std::uint64_t number, std::size_t bytes);
  /// Whether `id` has been failing in this attempt for too long, without interruption.
  bool has_timed_out(const attempt_record& attempt, raft::node_id id, bool is_failing);
  void cancel(const std::string& app, const attempt_record& attempt, const std::string& reason);
  void erase_unused_states(const std::shared_ptr<const placement::directory>& state);
  [[nodiscard]] call_result describe(const std::string& app, std::uint32_t count) const;

  const std::shared_ptr<node> node_;
  const std::string record_path_;
  std::atomic<std::uint64_t> read_bytes_ = 0;  ///< by the build in progress, or the last one
  /// By attempt and node. Only the loop uses it.
  std::map<std::pair<std::uint64_t, raft::node_id>, time_point> failing_since_;
  node_calls calls_;
  actors::loop_actor loop_{"resharder", actors::loop_actor::runs::detached};
  std::shared_ptr<void> subscription_;
};

}  // namespace troupe::groups
