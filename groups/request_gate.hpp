// request_gate: lets a layer above check, hold or complete one group's requests. Most groups have
// none. Independent of what the requests mean.
//
// All functions are thread-safe, and only stop() blocks.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "codec/group_level.hpp"
#include "raft/configuration.hpp"
#include "raft/entry.hpp"
#include "troupe/group.hpp"

namespace troupe::groups {

class request_gate {
 public:
  request_gate() = default;
  request_gate(const request_gate&) = delete;
  request_gate& operator=(const request_gate&) = delete;
  virtual ~request_gate() = default;

  /// What to use in place of a native client's command or query. `user` is empty unless the client
  /// signed in with a name. Requests of this program and of other nodes are trusted.
  using screened = raft::expected<raft::bytes, error>;
  [[nodiscard]] virtual screened screen_command(raft::bytes command, const std::string& user) = 0;
  [[nodiscard]] virtual screened screen_query(raft::bytes request, const std::string& user) = 0;

  /// True if the gate has taken `done` and serves this query itself.
  virtual bool hold_query(const raft::bytes& request, const query_options& options,
                          completion& done) = 0;
  /// Like hold_query(), which follows if this returns false. Only for native clients.
  virtual bool hold_client_query(const raft::bytes& /*request*/, const query_options& /*options*/,
                                 completion& /*done*/) {
    return false;
  }

  /// Whether the query may wait for long, as a watch does. It then gets a place in the node's
  /// wait_table, and goes to hold_wait() instead.
  [[nodiscard]] virtual bool is_wait(std::string_view /*query*/) const { return false; }
  /// Serves such a query. Returns a function that ends the wait early, which may be empty.
  virtual std::function<void()> hold_wait(const raft::bytes& /*request*/,
                                          const query_options& /*options*/,
                                          const completion& /*done*/) {
    return {};
  }
  /// The replica no longer knows a leader, so it may miss what its waits are waiting for.
  virtual void leader_lost() {}

  /// The leader is about to append these commands. After an error it appends only those that need
  /// no stamp; after no_leader the others wait as they do during an election.
  [[nodiscard]] virtual error stamp(std::vector<raft::bytes>& commands) = 0;
  [[nodiscard]] virtual bool needs_stamp(std::string_view /*command*/) const { return true; }
  /// Whether the command may erase what an earlier one has only marked as deleted. Unlike with
  /// processor::frees_space(), it may also write, so it gets half of the disk's reserve.
  [[nodiscard]] virtual bool finishes_deletion(std::string_view /*command*/) const { return false; }
  /// If true, the commands of sessions bypass the gate. Otherwise they are rejected.
  [[nodiscard]] virtual bool allows_sessions() const { return false; }

  /// Whether the group sends and receives messages (groups/channels/), which bypass the gate. The
  /// result must never change.
  [[nodiscard]] virtual bool has_channels() const { return false; }
  /// The command::time of the messages and returns that the leader is about to append. They wait
  /// while it is 0.
  [[nodiscard]] virtual std::uint64_t message_time_ms() { return 0; }

  /// Whether the gate may complete this command later than the entry that holds it is applied.
  [[nodiscard]] virtual bool may_hold_reply(const raft::bytes& /*command*/) const { return false; }
  /// The leader has appended such a command, which is not committed yet. Returns the completion to
  /// call instead of `done`, which the gate must call by the deadline.
  [[nodiscard]] virtual completion hold_reply(std::chrono::steady_clock::time_point /*deadline*/,
                                              completion done) {
    return done;
  }
  /// Whether held replies wait for such a request. They keep their places among the group's pending
  /// requests, so it may exceed that limit by as much again.
  [[nodiscard]] virtual bool releases_replies(std::string_view /*request*/) const { return false; }

  /// If true, a command that an operator skips still reaches the processor, so that it can clean up
  /// after it. It arrives as mark_skipped() returns it.
  [[nodiscard]] virtual bool sees_skipped_commands() const { return false; }
  /// `set_aside` names the parts of the command that must not run; if it is empty, none may. The
  /// result must be the same on every node.
  [[nodiscard]] virtual raft::bytes mark_skipped(const raft::bytes& command,
                                                 const std::set<std::string>& /*set_aside*/) const {
    return command;
  }
  /// See persistence::declare_cluster_keys(). Empty if the group has no such keys.
  [[nodiscard]] virtual std::string cluster_key_prefix() const { return {}; }
  /// See actors::fsm_caller_options::may_apply_late.
  [[nodiscard]] virtual bool may_apply_late(const raft::entries& /*committed*/) const {
    return false;
  }

  /// The replica has loaded or applied the group's feature level.
  virtual void agreed(const codec::agreement& on) = 0;
  /// The replica has started, or its members have changed. The voters are those whose clocks count.
  virtual void configured(const raft::configuration& members) = 0;
  /// True if the state has only what the group writes by itself, which a restore may discard.
  [[nodiscard]] virtual bool is_unused() const = 0;
  /// Why a replica that is otherwise ready is not; empty if it is.
  [[nodiscard]] virtual std::string not_ready() const = 0;

  /// A graceful shutdown has begun: complete the held queries, and hold no more.
  virtual void drain() = 0;
  /// The node stops: end all actors and threads.
  virtual void stop() = 0;
};

}  // namespace troupe::groups
