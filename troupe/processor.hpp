// processor: everything needed to write a replicated state machine: commands, replies, the group's
// key-value state, and hooks. Independent of Raft messages, disks and the network.
//
// Value types from troupe::raft that appear here and in the other public headers:
//   term, log_index, node_id   distinct 64-bit numbers: construct with term(7), read with value(),
//                              print with to_string(). Zero means none: is_none().
//   bytes, or shared_bytes     an immutable buffer that is cheap to copy: construct from a
//                              std::string, read with view().
//   expected<T, E>             a T or an E, like std::expected; return raft::unexpected(e) to fail.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "codec/group_level.hpp"
#include "persistence/status.hpp"
#include "raft/bytes.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"
#include "troupe/error.hpp"

namespace troupe {

/// Thrown by state_batch::send(). If apply() lets it pass, the command is rejected with why().
class send_error : public std::runtime_error {
 public:
  send_error(error_code code, const std::string& message)
      : std::runtime_error(message), code_(code) {}

  [[nodiscard]] error why() const { return {code_, what(), {}}; }

 private:
  error_code code_;
};

}  // namespace troupe

namespace troupe::persistence {

/// Receives one key and its value; returns false to end the scan. Both views are valid only during
/// the call.
using key_visitor = std::function<bool(std::string_view key, std::string_view value)>;

/// Read access to a group's state: a sorted map that no other group shares. Keys and values are
/// arbitrary bytes. Valid only during the call that receives it.
///
/// A processor need not handle disk errors. A failed read looks like a missing key, and the node
/// then discards the result of the call.
class state_view {
 public:
  state_view() = default;
  state_view(const state_view&) = delete;
  state_view& operator=(const state_view&) = delete;
  virtual ~state_view() = default;

  /// The key's value, or nullopt if the key does not exist.
  [[nodiscard]] virtual std::optional<std::string> get(std::string_view key) const = 0;
  /// Visits, in byte order, the keys that start with `prefix` and are not less than `from`. `from`
  /// is a whole key, prefix included; leave it empty to start at the first match.
  virtual void scan(std::string_view prefix, std::string_view from,
                    const key_visitor& visit) const = 0;
  /// Visits, in reverse byte order, the keys that start with `prefix` and are less than `before`.
  /// `before` is a whole key; leave it empty to start at the last match. The default reads all
  /// these keys first, so Troupe's own views override it.
  virtual void scan_reverse(std::string_view prefix, std::string_view before,
                            const key_visitor& visit) const {
    std::vector<std::pair<std::string, std::string>> rows;
    scan(prefix, {}, [&](std::string_view key, std::string_view value) {
      if (!before.empty() && key >= before) return false;
      rows.emplace_back(key, value);
      return true;
    });
    while (!rows.empty() && visit(rows.back().first, rows.back().second)) rows.pop_back();
  }
  /// The first read error of this object. Only code that creates its own views must check it.
  [[nodiscard]] virtual status read_status() const { return {}; }
};

/// Read and write access for apply(). Reads see the batch's own writes; queries see them only after
/// the whole batch is committed. A scan's visitor may call put() and erase().
class state_batch : public state_view {
 public:
  /// Creates or replaces a key.
  virtual void put(std::string_view key, std::string_view value) = 0;
  /// Deletes a key; does nothing if it does not exist.
  virtual void erase(std::string_view key) = 0;

  /// Sends `command` to the processor of `group`, which may be this one. The message commits with
  /// the current command, and is undone with it. The receiver's apply() gets it once, and in order
  /// for each sender; see command::sender. If that rejects it, or the group does not exist, it
  /// comes back with command::is_returned.
  ///
  /// Throws send_error with the code:
  ///   invalid_argument  no group can have this name
  ///   too_large         `command` has more than 4 MiB
  ///   overloaded        65,536 messages or 16 MiB are waiting for this receiver
  ///   refused           this group is being removed, or the cluster's upgrade is not finished
  /// A returned command may send 16 times as much, and also while the group is being removed.
  ///
  /// The default always throws, so a batch that wraps another must override this and the next
  /// three.
  virtual void send(std::string_view group, std::string_view command) {
    static_cast<void>(group);
    static_cast<void>(command);
    throw send_error(error_code::refused, "this batch cannot send messages");
  }
  /// True if send() would take a message of up to 4 MiB for `group` now.
  [[nodiscard]] virtual bool can_send(std::string_view group) const {
    static_cast<void>(group);
    return false;
  }
  /// Internal: like can_send(), with four times the limit.
  [[nodiscard]] virtual bool has_spare_room(std::string_view group) const {
    return can_send(group);
  }
  /// Internal: like send() in a returned command, for the answer to a message.
  virtual void send_owed(std::string_view group, std::string_view command) { send(group, command); }
};

}  // namespace troupe::persistence

namespace troupe {

using shared_bytes = raft::bytes;

using persistence::state_batch;
using persistence::state_view;
using feature_level = codec::group_level;
using time_point = std::chrono::sys_time<std::chrono::milliseconds>;

/// A committed command. It is identical on every node. `data` shares a buffer with other commands,
/// and keeps all of it in memory, so copy what you keep after apply(): std::string(data.view()).
struct command {
  raft::log_index index;      ///< position in the group's log; rises, but not always by one
  raft::term term;            ///< the term in which the leader appended it
  shared_bytes data;          ///< the bytes passed to group::propose(), at most 16 MiB
  std::uint32_t version = 1;  ///< the processor version active at this index; see node::versions()
  /// Cluster time when the leader appended it, if the leader's processor is `timed`; otherwise
  /// zero. Only `troupectl group reset-time` makes it go back.
  time_point time{};
  bool is_expiry = false;  ///< it is for timed::expire(), and has no data

  // No client can forge the following. The views are valid only during apply().

  /// The group `sender` has rejected this command or does not exist, and `data` is what this group
  /// sent to it. If apply() rejects a returned command, it is dropped.
  bool is_returned = false;
  // The next three fields say why it was returned.
  error_reason return_reason = error_reason::unspecified;
  error_code return_code = error_code::ok;  ///< such as refused or unknown_group
  std::string_view return_message{};
  /// The account of the client that proposed it. Empty if the client has not signed in, and for a
  /// message or a command that a node's own code proposed.
  std::string_view caller{};
  /// The group that passed it to state_batch::send(). Empty for any other command.
  std::string_view sender{};
  std::uint64_t lineage = 0;  ///< Internal: the group's cluster ID, if `sender` is set
};

/// The result of apply() or query(). Create it with ok() or refused().
struct reply {
  bool success = true;
  std::string data;                       ///< on success, becomes response::data; at most 16 MiB
  std::string error;                      ///< on failure, becomes error::message
  error_code code = error_code::refused;  ///< on failure, becomes error::code
  raft::log_index index;                  ///< set by Troupe when a session replays an earlier reply
  raft::term term;                        ///< likewise
  error_reason reason = error_reason::unspecified;  ///< set by an app; becomes error::reason

  static reply ok(std::string data = {}) {
    reply r;
    r.data = std::move(data);
    return r;
  }
  /// Rejects the request with error_code::refused. In apply(), this undoes the command's writes.
  static reply refused(std::string why) {
    reply r;
    r.success = false;
    r.error = std::move(why);
    return r;
  }
};

/// The local replica's role. It differs between nodes, so apply() must not depend on it.
struct member_state {
  std::string group;
  raft::node_id node;  ///< this node
  raft::term term;     ///< none until the first leader is known
  bool is_leader = false;
  std::string leader_address = "unknown";  ///< the leader's peer address as host:port
};

/// Derive from this class and pass an instance to server::add() or node::add() on every node. Each
/// processor gets its own Raft group.
///
/// Keep data in the batch, not in the object: only the batch survives a restart and reaches new
/// nodes. apply() and the hooks never overlap, but successive calls may use different threads. They
/// must never wait for a proposal or query.
class processor {
 public:
  processor() = default;
  processor(const processor&) = delete;
  processor& operator=(const processor&) = delete;
  virtual ~processor() = default;

  /// The group's name: a letter, then letters, digits, '_' or '-'; at most 64 bytes. Only a
  /// processor that a kind's factory makes can do without one.
  [[nodiscard]] virtual std::string group() const { return {}; }

  /// Applies one committed command. Runs on every node in log order, and again when a node replays
  /// its log after a crash. It must be deterministic: the proposer puts any ID or random number
  /// into the command, and also the time, unless the processor is `timed`. A proposal from here is
  /// logged as a warning, because every replica repeats it.
  ///
  /// An exception counts as reply::refused(), except for std::bad_alloc and a std::system_error for
  /// lack of memory or file descriptors. After those, the node retries the command until it
  /// succeeds, so limit what a command may allocate.
  ///
  /// The reply to a message goes nowhere, but a rejection returns the message to its sender. With
  /// reply::code overloaded or no_leader, it comes again instead, and holds up those behind it.
  virtual reply apply(const command& entry, state_batch& batch) = 0;

  /// Serves a query from committed state, on the one node that received it. May run concurrently
  /// with apply(), hooks and other queries. An exception counts as reply::refused().
  [[nodiscard]] virtual reply query(std::string_view request, const state_view& view) const = 0;

  /// Return true if this query may visit many keys. It then runs on one of the node's query threads
  /// and does not delay apply().
  [[nodiscard]] virtual bool query_may_scan(std::string_view request) const {
    static_cast<void>(request);
    return false;
  }

  /// Return true if this command only deletes data. It is then accepted although the disk or the
  /// group's quota is full. A timed processor's expire() always is.
  ///
  /// Decide from the bytes alone. It runs before the command is in the log, on any node's I/O
  /// threads, so the node stalls if it sleeps or hangs. It may overlap all other calls, also for a
  /// processor in an actor. An exception counts as false. If a group grows by such commands, a
  /// filling disk stops them too. The leader's disk likewise stops an expire() that goes on adding
  /// data; the deadlines then wait until the group has shrunk or space is free.
  [[nodiscard]] virtual bool frees_space(std::string_view command) const {
    static_cast<void>(command);
    return false;
  }

  /// Return true if apply() or query() may block, for example on another service. The processor
  /// then gets its own thread. Otherwise, blocking delays other processors by a few milliseconds.
  ///
  /// Each group of a kind gets a thread. Near the process's limit on threads, a replica logs that
  /// and waits for one. A processor in an actor (caf.hpp) takes a thread only for each turn.
  [[nodiscard]] virtual bool may_block() const { return false; }

  /// Return true to let followers learn of a commit with the next entries, or after 20% of a
  /// heartbeat interval. A single writer then causes fewer messages, and local reads on followers
  /// are that much older. Linearizable reads are not affected.
  [[nodiscard]] virtual bool followers_may_lag() const { return false; }

  /// Return true to let a follower that gets no queries apply its commands in larger batches, up to
  /// 500 ms late. That saves CPU time on a node with many busy groups. Any query, and becoming the
  /// leader, makes it apply them first. Keep the default if code on a follower depends on
  /// committed(), or reads what this object keeps in memory: the follower is late even for a write
  /// that was sent through it. testing::simulation does not show this delay.
  [[nodiscard]] virtual bool followers_may_apply_late() const { return false; }

  // Hooks. An exception from a hook is logged and otherwise ignored.

  /// Rebuild anything that the object caches from `view`. Called before the first apply(), and
  /// again after a replica restart, a snapshot installation or a batch that was not committed.
  virtual void loaded(const state_view& view) { static_cast<void>(view); }
  /// The commands applied since the last call are now in the state. Called before their replies are
  /// sent; one call may cover many commands.
  virtual void committed() {}
  /// This node became the leader and has applied every acknowledged command.
  virtual void leader_started(raft::term term) { static_cast<void>(term); }
  /// Follows each leader_started() once: when that term's leadership ends, the replica exits or the
  /// node stops. Another node may lead before this call, so set propose_options::expected_term in
  /// the commands of a leader's own work.
  ///
  /// A killed process calls nothing. node::stop() waits for the last call, so whatever it uses must
  /// outlive the node: declare a thread pool before the node, not after it.
  virtual void leader_stopped() {}
  /// The role, the leader or the term changed. Called before leader_started() and leader_stopped().
  virtual void member_changed(const member_state& state) { static_cast<void>(state); }
};

/// An additional base class for a processor whose loaded() visits many keys. loaded() then runs on
/// a background thread, and all other calls wait for it. If the replica stops meanwhile, scan()
/// throws: let that exception pass, and the next loaded() starts over.
struct loads_aside {};

/// An additional base class for a processor that always returns quickly. It then runs on the I/O
/// threads, which saves two thread switches per batch. If it or a completion of its group sleeps or
/// hangs, the node stalls.
struct never_blocks {};

/// An additional base class for a processor that needs the time, as for leases. Each command then
/// has command::time, which one wrong clock among three cannot move. Keep the deadlines in the
/// state. A query has no time, so it may see something that is due and has not expired yet.
///
/// The time is the median of the voters' clocks; those of learners and other nodes do not count. A
/// group with nothing due stays idle. After a restore, all that has become due since the backup
/// expires at once.
///
/// Adding this class to a running processor is a new version. The time is zero while a node with
/// the earlier program leads, so use it, and set deadlines, only in commands of the new version.
class timed {
 public:
  /// The earliest deadline in the state. Called on the leader, like a hook, after each commit.
  [[nodiscard]] virtual std::optional<time_point> next_due(const state_view& view) const = 0;
  /// Runs like apply(), on every node, in an entry that the leader appends at that time or later.
  /// Handle what is due at `entry.time`, which may be nothing. If something is left, as after a
  /// limited number of keys, the next call follows after 10 ms; after an exception, after 1 s.
  /// If it crashes, correct the program: skipping its entry leaves the deadline in the state.
  virtual void expire(const command& entry, state_batch& batch) = 0;

 protected:
  timed() = default;
  timed(const timed&) = default;
  timed& operator=(const timed&) = default;
  ~timed() = default;
};

/// Pass this to server::add() to let administrators call a group from troupectl, the console and
/// HTTP. An empty function passes the bytes through unchanged, which suits a text protocol. The
/// functions run concurrently on the I/O threads and must not block.
///
/// For a kind's group, users with the permission `command` or `query` can call it too, except from
/// the console. If a function throws while it shows a response, a query fails with refused. A
/// command has been applied by then, so it fails with outcome_unknown.
struct text_form {
  /// The bytes for the processor, or an error message for the user.
  using typed = raft::expected<std::string, std::string>;

  std::string help{};  ///< describes the accepted input
  /// A query, as typed, whose result the console shows as the group's state.
  std::optional<std::string> state_query{};
  std::function<typed(std::string_view text)> read_command{};
  std::function<typed(std::string_view text)> read_query{};
  std::function<std::string(std::string_view answer)> show_command_answer{};
  std::function<std::string(std::string_view answer)> show_query_answer{};
};

}  // namespace troupe
