// simulated_member: one node's member of one group, over all restarts. Hosts the Raft core and
// connects it to a disk, a replica and, on a leader, a shard's driver and the carrier of messages.
//
// A completion may be called inside any method, and must only add an event.
#pragma once

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "durable/testing/simulated_disk.hpp"
#include "durable/testing/simulated_driver.hpp"
#include "groups/time/cluster_clock.hpp"
#include "persistence/log_time.hpp"
#include "raft/core.hpp"
#include "troupe/group.hpp"

namespace troupe::durable {

class simulated_actors;
class simulated_carrier;
class simulated_replica;
struct simulated_program;

struct simulated_request {
  raft::bytes data{};
  std::optional<query_options> query{};  ///< none in a command
  bool is_for_channels = false;          ///< the query is an encoded codec::channel_query
  /// In place of `data`: encoded, for consecutive entries. The result is that of the last.
  std::vector<raft::bytes> channel_commands{};
  bool in_session = false;
  std::optional<raft::term> expected_term{};
  std::string caller{};
};

class simulated_member {
 public:
  using duration = std::chrono::milliseconds;

  simulated_member(simulated_cluster& cluster, int id, std::uint32_t shard, checkpoint_ptr initial);
  ~simulated_member();
  simulated_member(const simulated_member&) = delete;
  simulated_member& operator=(const simulated_member&) = delete;

  void start();
  void kill();
  /// After a pause of its node, during which it took no input and counted no ticks.
  void resume();
  /// Needs a member that is down.
  void replace_disk(checkpoint_ptr initial) { disk_ = simulated_disk(std::move(initial)); }

  [[nodiscard]] bool is_running() const { return core_.has_value(); }
  /// The term in which the node believes that it leads, or none.
  [[nodiscard]] raft::term led_term() const;
  /// Whether it leads and has applied an entry of its term.
  [[nodiscard]] bool is_ready_leader() const;
  [[nodiscard]] int id() const { return id_; }
  [[nodiscard]] std::uint32_t shard() const { return shard_; }
  /// Null unless it is a ready leader of a shard.
  [[nodiscard]] const simulated_driver* active_driver() const { return driver_.get(); }
  // These two need a member that is running.
  [[nodiscard]] checkpoint_ptr save() const;
  [[nodiscard]] const simulated_replica& replica() const { return *replica_; }

  // Inputs. A node that is down ignores them, or fails the request with unreachable.
  /// The caller watches the timeout.
  void submit(const simulated_request& request, completion done);
  void query(raft::bytes request, const query_options& options, completion done) {
    submit({.data = std::move(request), .query = options}, std::move(done));
  }
  void receive(raft::message m, checkpoint_ptr snapshot);
  void snapshot_sent(raft::node_id to, bool has_arrived);
  void link_changed(int peer);
  /// Does whatever is due.
  void wake();

 private:
  struct proposal {
    raft::term term;
    completion done;
  };
  struct read {
    raft::bytes request;
    completion done;
    std::optional<raft::log_index> after{};
    bool is_for_channels = false;
  };

  [[nodiscard]] const simulated_program& program() const;
  /// Gives the core the ticks that have passed. False if the node is down or paused.
  bool advance();
  void propose(const simulated_request& request, completion done);
  void propose_channel(const simulated_request& request, const completion& done);
  void start_read(read asked, consistency wanted);
  /// Appends one entry, behind the news of a removal if the log does not have that yet.
  raft::expected<raft::proposed, raft::refusal> append(std::string_view data, raft::entry_type type,
                                                       std::optional<raft::term> expected_term);
  raft::bytes stamp_session(const raft::bytes& command);
  void run_actors();
  void handle(raft::output out);
  void apply(const raft::entries& committed);
  void fail_proposals(const char* why);
  void confirm(raft::log_index index, read confirmed);
  void serve_reads();
  /// Like step_driver(), for a timed processor.
  duration step_time();
  /// Returns how long the node may sleep.
  duration step_driver();
  duration step_carrier();
  std::uint64_t cluster_time_ms();
  void wake_after(duration delay);

  simulated_cluster& cluster_;
  int id_;
  std::uint32_t shard_;
  simulated_disk disk_;
  std::uint64_t last_read_id_ = 0;
  /// Null unless the processor is an actor. Callbacks may refer to its system after a crash.
  std::unique_ptr<simulated_actors> actors_;

  // Lost in a crash.
  std::optional<raft::core> core_;
  std::shared_ptr<simulated_replica> replica_;
  std::shared_ptr<simulated_driver> driver_;
  std::shared_ptr<simulated_carrier> carrier_;
  std::pair<raft::term, std::uint64_t> removal_seen_;  ///< the last that it has appended, and when
  groups::cluster_clock clock_;
  persistence::leader_clock session_clock_;
  checkpoint_ptr received_;  ///< the state of the snapshot message that is being handled
  raft::log_index expiry_;   ///< the last that this leader has appended
  duration ticked_{};
  duration wake_at_ = duration::max();
  duration clock_read_at_{};
  std::multimap<raft::log_index, proposal> proposals_;
  std::map<raft::read_id, read> unconfirmed_reads_;
  std::multimap<raft::log_index, read> confirmed_reads_;  ///< by the index that they wait for
};

}  // namespace troupe::durable
