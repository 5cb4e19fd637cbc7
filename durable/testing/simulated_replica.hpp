// simulated_replica: a processor with its state in memory, from a node's start to its crash. It
// takes the place of the FSM caller: it passes committed entries, queries and roles to a node's own
// hosts, compares what they apply with other replicas, and holds waiting polls. Independent of Raft
// and the network.
#pragma once

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "durable/protocol.hpp"
#include "durable/testing/recording_state.hpp"
#include "durable/testing/simulation_hooks.hpp"
#include "groups/processing/hosted_processor.hpp"
#include "troupe/group.hpp"

namespace troupe::durable {

class simulated_actors;
class simulated_cluster;

/// The data of a simulated log entry. It carries the active version, for which real groups have
/// control entries.
raft::bytes versioned_command(std::uint32_t version, std::string_view data);

class simulated_replica : public std::enable_shared_from_this<simulated_replica> {
 public:
  struct applied_entry {
    raft::log_index index;
    raft::term term;
    result outcome;
  };

  /// `actors` is null unless the processor is an actor.
  simulated_replica(simulated_cluster& cluster, int node, std::uint32_t index,
                    simulated_actors* actors, std::function<std::uint64_t()> cluster_time_ms);

  /// Replaces the state, and drops the entries that are not applied yet.
  void load(const checkpoint& from);
  [[nodiscard]] checkpoint_ptr save() const;
  /// Returns the entries that have been applied since the last call. An object applies `committed`
  /// at once, and an actor when it runs. They form one batch, unless the cluster has hooks.
  std::vector<applied_entry> apply(const raft::entries& committed, bool is_leader);
  /// A poll waits for an update. `done` must not call this replica.
  void serve(raft::bytes request, completion done);
  /// `request` is an encoded codec::channel_query.
  [[nodiscard]] result query_channels(const raft::bytes& request) const;
  [[nodiscard]] std::shared_ptr<const actors::channel_news> take_channel_news() {
    return data_->take_channel_news();
  }
  void fail_polls(const error& why);
  /// `is_ready`: it leads, and has applied an entry of its term.
  void set_role(const raft::soft_state& role, bool is_ready);

  [[nodiscard]] const raft::snapshot_point& applied() const { return applied_; }
  [[nodiscard]] bool is_timed() const {
    return data_->time_use() != actors::monitored_state::timing::none;
  }
  /// Of a ready leader, as of the last batch.
  [[nodiscard]] std::optional<time_point> next_due() const { return next_due_; }
  [[nodiscard]] std::size_t rows() const { return state_->stored().keys().size(); }
  [[nodiscard]] codec::channel_summary channel_summary() const { return data_->channel_summary(); }
  /// Of an app, as of the last commit.
  [[nodiscard]] const shard_status& status() const { return summary_.status; }

 private:
  struct waiting_poll {
    poll_query asked;
    raft::bytes request;
    completion done;
  };
  using polls = std::map<std::uint64_t, waiting_poll>;

  void start_batch(bool is_leader);
  void command_ran(raft::log_index index, const reply& replied, const command_writes& writes);
  void finish_batch(actors::apply_done done, std::vector<applied_entry>& applied);
  [[noreturn]] void fail_as_diverged();
  [[nodiscard]] const actors::logged_command& command_at(raft::log_index index) const;
  [[nodiscard]] std::string describe(const actors::logged_command& entry) const;
  void query(raft::bytes request, completion done) const;
  /// Responds unless the poll may wait longer, and returns whether it did.
  bool try_poll(const waiting_poll& poll, bool may_wait) const;
  void wake_polls();

  simulated_cluster& cluster_;
  int node_;
  std::uint32_t index_;  ///< of the shard
  std::string name_;     ///< of its group
  bool is_app_;
  std::uint32_t program_version_;
  commit_summary summary_;
  simulated_actors* actors_;
  std::shared_ptr<groups::served_processor> object_;  ///< null if the processor is an actor
  std::optional<groups::hosted_processor> hosted_;    ///< of `object_`
  std::shared_ptr<recording_state> state_;
  std::shared_ptr<actors::monitored_state> data_;  ///< `state_` as the processor gets it
  raft::snapshot_point applied_;
  std::uint32_t version_ = 1;
  std::optional<time_point> next_due_;
  raft::soft_state role_;  ///< the last that the processor has been given

  std::deque<raft::entry_ptr> queued_;        ///< committed, and not known to be applied
  std::optional<actors::apply_batch> batch_;  ///< the first of them, while the processor has them
  std::optional<actors::apply_done> done_;    ///< its reply
  std::string difference_;                    ///< from another replica, which ends the batch
  std::optional<committed_entry> observed_;   ///< the entry that differs, or one for the hooks

  std::map<actor_address, polls> polls_;
  std::uint64_t last_poll_id_ = 0;
};

}  // namespace troupe::durable
