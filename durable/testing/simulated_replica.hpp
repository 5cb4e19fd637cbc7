// simulated_replica: a processor with its state in memory, from a node's start to its crash.
// Applies committed entries, serves queries and holds waiting polls. Independent of Raft and the
// network.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/applying/processor_time.hpp"
#include "durable/shard/shard.hpp"
#include "durable/testing/simulated_disk.hpp"
#include "troupe/group.hpp"

namespace troupe::durable {

class simulated_cluster;
struct committed_entry;

/// What a node runs.
struct simulated_program {
  std::shared_ptr<const app_definition> app;  ///< null for a plain processor
  std::function<std::shared_ptr<processor>(shard::listener, std::uint32_t index)> make;
};

/// The data of a simulated log entry. It carries the active version, for which real groups have
/// control entries.
raft::bytes versioned_command(std::uint32_t version, std::string_view data);

class simulated_replica : public std::enable_shared_from_this<simulated_replica> {
 public:
  simulated_replica(simulated_cluster& cluster, int node, std::uint32_t index,
                    const simulated_program& program,
                    std::function<std::uint64_t()> cluster_time_ms);

  /// Replaces the state.
  void load(const checkpoint& from);
  [[nodiscard]] checkpoint_ptr save() const;
  /// Returns one result for each entry. They form one batch, unless the cluster has hooks.
  std::vector<result> apply(const raft::entries& committed);
  [[nodiscard]] result query(std::string_view request) const;
  /// Like query(), but a poll waits for an update. `done` must not call this replica.
  void serve(raft::bytes request, completion done);
  void fail_polls(const error& why);
  /// Calls the processor's leadership hooks. `is_ready`: it has applied an entry of its term.
  void set_role(const raft::soft_state& role, bool is_ready);

  [[nodiscard]] const raft::snapshot_point& applied() const { return applied_; }
  [[nodiscard]] bool is_timed() const { return calls_.is_timed(); }
  /// Only if is_timed().
  [[nodiscard]] std::optional<time_point> next_due() const;
  [[nodiscard]] std::size_t rows() const { return state_->keys().size(); }
  /// Of an app, as of the last commit.
  [[nodiscard]] const shard_status& status() const { return summary_.status; }

 private:
  struct waiting_poll {
    poll_query asked;
    raft::bytes request;
    completion done;
  };
  using polls = std::map<std::uint64_t, waiting_poll>;

  void apply_batch(std::span<const raft::entry_ptr> committed, std::vector<result>& results);
  void commit(persistence::state_write& write, const raft::entry& last);
  [[noreturn]] void fail_as_diverged(const std::string& difference, const command& entry,
                                     const committed_entry& own) const;
  [[nodiscard]] std::string describe(const command& entry) const;
  /// Responds unless the poll may wait longer, and returns whether it did.
  bool try_poll(const waiting_poll& poll, bool may_wait) const;
  void wake_polls();

  simulated_cluster& cluster_;
  int node_;
  std::uint32_t index_;  ///< of the shard
  bool is_app_;
  std::uint32_t program_version_;
  commit_summary summary_;
  std::shared_ptr<processor> processor_;
  actors::processor_time calls_{*processor_};
  std::unique_ptr<persistence::memory_state> state_;
  raft::snapshot_point applied_;
  std::uint32_t version_ = 1;
  raft::soft_state role_;
  bool is_leading_ = false;
  std::map<actor_address, polls> polls_;
  std::uint64_t last_poll_id_ = 0;
};

}  // namespace troupe::durable
