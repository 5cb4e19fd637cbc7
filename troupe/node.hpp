// node: one cluster member inside your own program: its storage, its Raft groups, and the port for
// peers and clients. Independent of HTTP; server.hpp adds flags, HTTP, metrics and the console.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

#include "actors/links/memory_budget.hpp"
#include "codec/credentials.hpp"
#include "groups/cluster_view.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"
#include "troupe/group.hpp"
#include "troupe/kinds.hpp"
#include "troupe/processor.hpp"
#include "troupe/status.hpp"
#include "troupe/tls.hpp"

namespace boost::asio {
class io_context;
}

namespace troupe {

class app;

/// `id`, `members` and `data_directory` are required. Most fields match a flag of trouped; see
/// docs/reference/settings.md. Programs may initialize them by position: add new ones at the end.
struct node_options {
  /// What a native client presents: a `user` and a `secret`.
  using credentials = codec::credentials;
  /// Construct it with the limit in bytes; used_bytes() is the current use. Thread-safe.
  using memory_budget = actors::memory_budget;

  raft::node_id id;                ///< this node: a key of `members`, not 0
  std::string cluster = "troupe";  ///< the cluster name; nodes with another name are rejected
  /// The peer address (host:port) of every node, including this one. Port 0 picks a free port, and
  /// suits only a single node.
  std::map<raft::node_id, std::string> members;
  /// Join an existing cluster: groups start without voters and wait for this node to be added.
  bool join = false;
  std::string listen;          ///< host:port to bind; empty: this node's address in `members`
  std::string data_directory;  ///< only one node may use it
  std::chrono::milliseconds election_timeout{1000};
  std::chrono::milliseconds heartbeat{100};
  /// 1 to 4. Each step below 4 delays this node's candidacy by one more election timeout.
  std::uint8_t election_priority = 4;
  /// A group that is idle for this long stops its heartbeats until it has work; 0: never. The
  /// connections between nodes still detect failures on behalf of all groups.
  std::chrono::milliseconds quiesce_after{500};
  /// If one log write takes longer, the node transfers leadership where it can; 0: never.
  std::chrono::milliseconds disk_stall_max{1000};
  /// The leader serves reads without a heartbeat round while its lease lasts. Requires clock rates
  /// that differ by less than 12.5%. Use the same value on every node.
  bool lease_reads = false;
  std::size_t threads = 0;             ///< I/O threads, which also run actors; 0: half of the cores
  std::size_t query_threads = 2;       ///< for queries where processor::query_may_scan() is true
  std::uint32_t requests_max = 65536;  ///< in flight per group; more fail with overloaded
  /// A group's log is compacted to `log_entries_kept` entries when it exceeds either limit, but
  /// keeps what another member is missing while that costs less than a snapshot. Snapshots are
  /// sent at the given rate at most.
  std::uint64_t log_entries_max = 200'000;
  std::uint64_t log_bytes_max = 256U << 20U;
  std::uint64_t log_entries_kept = 10'000;
  std::uint64_t snapshot_bytes_per_second = 64U << 20U;
  /// Called when the node cannot continue safely, for example after a failed sync. The default logs
  /// the reason and exits with code 4.
  std::function<void(const std::string& why)> on_fatal;
  /// A new cluster normally waits for all its nodes, in case one of them has data. Set this to
  /// bootstrap although some are permanently lost.
  bool begin_incomplete = false;
  /// The highest feature level that groups may activate. Keep it at the current level to allow a
  /// rollback; see docs/how-to/upgrade.md. A level below that of the previous release is invalid.
  feature_level level_max = codec::newest_group_level;
  /// Native client connections; more are rejected. Peers have separate slots.
  std::size_t clients_max = 4096;
  /// Authenticates a native client; empty: all are accepted. The credentials have a `user` and a
  /// `secret`, which is an access token if `user` is empty. Must not block. Call `done` once, from
  /// any thread, with error_code::ok to accept the client. Its `message` may then name the user,
  /// which actors see as context::caller() in place of the credentials' `user`.
  std::function<void(const credentials& given, const std::string& address,
                     std::function<void(error)> done)>
      check_client;
  /// Limits the memory for clients' requests and unread responses; further requests fail with
  /// overloaded. Null: 25% of the machine's or container's memory.
  std::shared_ptr<memory_budget> client_memory;
  /// For peers and native clients; null: no TLS. Otherwise the value of tls_context::load() for the
  /// PEM files {.authority, .certificate, .key}; see docs/how-to/secure.md#tls.
  tls_ptr tls{};
  /// Reject a data directory that was restored from an old copy, unless other nodes can bring it up
  /// to date or it has the file `accept-copy`. If false, such a directory is treated as moved,
  /// which can lose acknowledged writes. A single node fails in open() until it has that file.
  bool refuses_old_copies = true;
  /// Distinguishes programs that must not share a cluster although they use the same group names.
  /// It is recorded in the data directory, and nodes with another variant are rejected. Clients do
  /// not give it. troupe::server sets it to "without Nacos" or leaves it empty.
  std::string variant{};
  /// Nodes that can fail together, such as those of one rack, share a zone. Placement spreads each
  /// group's voters over the zones.
  std::string zone{};
  /// Placement gives a node a share of the shards in proportion to its weight; at least 1.
  std::uint32_t weight = 1;
  /// Beyond this size of all groups' logs together, the longest are compacted.
  std::uint64_t node_log_bytes_max = std::uint64_t{4} << 30U;
  /// Groups, apps and kinds that no node runs any more, and whose data may be lost. Nothing copies
  /// such data, so any other makes node::remove_node() and replace_node() fail with refused.
  std::set<std::string> abandoned{};
  /// Beyond loopback, node::open() requires `tls` in the mode `all` and `check_client`, because any
  /// client could otherwise read and change all data. Set this if the network itself is trusted.
  bool insecure_listen = false;
  /// Nodes prove to each other that they have this secret, and reject a peer that cannot. Use the
  /// same long, random value on every node; empty: peers are authenticated only by `tls`.
  /// It needs `check_client`, or else `turned_off.auth_clients`.
  std::string identity_secret{};
  /// A second secret that this node proves and accepts, while `identity_secret` is being replaced.
  std::string previous_identity_secret{};
  /// The data directory records which protections the node has had, and open() fails if one of
  /// them is missing. To give one up, set its field for at least one start.
  struct protections {
    bool auth = false;  ///< `identity_secret`; if it is still set, it is proved but not required
    bool auth_clients = false;  ///< `check_client`
    bool tls = false;           ///< `tls`
  };
  protections turned_off{};
};

/// For node::enable_placement(). See docs/concepts/groups.md.
struct placement_options {
  std::uint32_t replicas = 3;  ///< of each shard: 3 or 5
  /// A node that is down for this long is lost, and its replicas are rebuilt; 1 s to 30 days.
  std::chrono::milliseconds repair_after{300'000};
};

/// Why node::open() failed.
struct start_failure {
  std::string setting;  ///< the option at fault, spelled like its flag
  std::string message;  ///< the value, the problem and the fix
};

inline void report_missing_value(const start_failure& why) {
  report_missing_value(error{error_code::refused, why.setting + ": " + why.message, {}});
}

/// Open it, add() the same processors on every node, then send requests through group(). Each
/// `done` is called once, from any thread, and must not block. For groups that come and go, see
/// add_kind(), and group_catalog for create_group(), remove_group() and list_groups().
///
/// A function does not block unless its comment says so. Any thread may call any function: where
/// waiting would stall the node, it starts the work and returns. The node's *own threads* are those
/// that run handlers of io(), HTTP routes, completions, processors, effects and on_fatal.
class node : public cluster_view, public group_catalog {
 public:
  /// For change_members(): a `transition` and a list of `changes`. An empty list ends a joint
  /// configuration.
  using membership_request = codec::membership_request;
  /// One of `changes`: its `kind`, the node's `id`, and its peer `address` if that is new.
  using member_change = codec::wanted_change;
  /// add_learner, add_voter (also promotes a learner), remove, or update (of the address).
  using change_kind = raft::change_kind;
  /// automatic: one change takes one step, and several take a joint configuration. implicit: always
  /// a joint configuration, which the leader ends. explicit_leave: it lasts until an empty request.
  using joint_transition = raft::joint_transition;

  /// Opens the data directory, binds the peer port and starts the threads. Blocks on the disk, but
  /// does not wait for other nodes.
  static raft::expected<std::unique_ptr<node>, start_failure> open(node_options options);
  /// Calls stop(), so it blocks. On one of the node's own threads it cannot, and aborts the process
  /// with a message.
  ~node() override;

  /// Starts the processor's group on this node; see docs/internals/membership.md#founding for when
  /// a new group begins to serve. Readiness ignores a group that is not `needed`, which suits one
  /// that nodes of the previous release lack. The group takes requests as soon as this returns.
  /// Appends the name to a file and, except on an I/O thread, waits for the replica's actor to be
  /// spawned. Errors: duplicate_group, invalid_argument, shutting_down.
  error add(std::shared_ptr<processor> p, bool needed = true);
  /// Starts an app of durable actors (actor.hpp) as a group with the app's name and versions. Link
  /// troupe::durable. Appends the name to a file. Errors: duplicate_group, invalid_argument.
  error add(const app& added);
  /// Lets this node hold groups named `KIND:KEY`, which create_group() makes at run time. Call it
  /// on every node at each start: stored groups then run again by themselves. Kinds, apps and
  /// groups share one namespace. Appends the name to a file. Errors: duplicate_group,
  /// invalid_argument.
  error add_kind(const std::string& kind, processor_factory make);
  /// The same, for a factory that needs its group's ID or handle, or a kind with files of its own.
  error add(kind_definition added);
  /// See group_catalog. For a future or a timeout, call catalog().remove_group(): this function has
  /// no overloads, because programs take its address.
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): it hides them on purpose
  void remove_group(const std::string& group, std::function<void(error)> done);
  [[nodiscard]] group_catalog& catalog() { return *this; }
  /// Declares that all processors are added, so stored groups without one are reported as
  /// unregistered. Without this call, that happens 10 s after the last add(). Groups may still be
  /// added later. Blocks on the disk while it reads the unregistered groups.
  void finish_adding();
  /// Declares the processor versions that this program supports; the default is 1 to 1. Call it
  /// before add(), or with a kind's name before add_kind(). The highest version that all members
  /// support becomes active, and apply() reads it from command::version. Error: invalid_argument.
  error versions(const std::string& group, std::uint32_t lowest, std::uint32_t highest);

  /// A handle to the group. Any node accepts any request and forwards it to the leader if needed.
  [[nodiscard]] troupe::group group(const std::string& name) override;

  // Administration. The types of the results are in status.hpp.

  /// Reports the members and, for each group, its role, leader, indexes and problems.
  void status(std::function<void(node_status)> done) override;
  /// Like status(), but node_status::groups has only this group, or none if it is unknown.
  void status_of(const std::string& group, std::function<void(node_status)> done) override;
  /// Like status(), but leaves out the groups of kinds if this node has over 256 of them.
  void brief_status(std::function<void(node_status)> done) override;
  /// Transfers the group's leadership to `peer`: a node ID in decimal, or a peer address. Errors:
  /// unknown_group, unparsable_peer, unknown_peer, not_leader, no_leader, read_timed_out.
  void transfer(const std::string& group, const std::string& peer,
                std::function<void(error)> done) override;
  /// Changes the group's members, unless placement is enabled, and calls `done` once every group
  /// has followed. A change that is made in all groups that were given to add() also applies to the
  /// shards and the groups of kinds. Nothing was changed after unknown_group, unknown_peer,
  /// invalid_argument, refused, change_pending, not_leader, no_leader or overloaded, and no vote
  /// after not_caught_up. After outcome_unknown the cluster may go on with the change.
  ///
  /// To add node 4, send {change_kind::add_learner, raft::node_id(4), "host:port"}, and add_voter
  /// once it has caught up. With an address, add_voter completes while the node is still a learner,
  /// and the leader promotes it later. A change that is not yet made in all those groups only pins
  /// the node's role in this one. A removed node may be stopped once `done` has been called.
  void change_members(const std::string& group, membership_request wanted,
                      std::function<void(error)> done) override;
  /// Flushes this replica's state to disk and compacts its log. Errors: unknown_group, no_leader
  /// (the group is loading), overloaded, outcome_unknown.
  void snapshot(const std::string& group, std::function<void(error)> done) override;
  /// Hashes this replica's whole state; replicas at the same index have the same hash. Errors:
  /// unknown_group, storage_failed, shutting_down, read_timed_out.
  void content(const std::string& group, std::function<void(content_result)> done) override;
  /// Reports one reason per group that is not ready. A group is ready when it knows its leader and
  /// has applied everything that was committed when it started.
  void readiness(std::function<void(std::vector<std::string>)> done) override;

  /// Calls `changed` whenever another node becomes unreachable from this one, or reachable, and
  /// first for each whose state is known. A process that ends is noticed at once, and a silent
  /// one after 4 s. An outage of a few milliseconds may go unreported. The calls come one at a
  /// time on an I/O thread, so they must not block, and end with stop().
  ///
  /// Use it rather than the followers' progress, because idle groups exchange no messages. A node
  /// that is only starting or restarting is unreachable too, so do not remove nodes from here.
  void watch_nodes(std::function<void(raft::node_id id, bool is_reachable)> changed);

  // The nodes of the cluster. Call these on any node. Each continues through elections and moves
  // until it is done or `timeout` has passed. Then the error is change_pending, and says what is
  // awaited; the cluster may go on with the change, and a repeated call resumes it. Other errors:
  // invalid_argument, refused, shutting_down.

  static constexpr std::chrono::minutes change_timeout{1};

  /// Lets the cluster choose each group's voters, place shards, and repair them. Calling it again
  /// changes the options. It cannot be undone.
  void enable_placement(const placement_options& options, std::chrono::milliseconds timeout,
                        std::function<void(error)> done);
  std::future<error> enable_placement(const placement_options& options = {},
                                      std::chrono::milliseconds timeout = change_timeout);
  /// Makes the node at `address` (host:port) a member. Open it with `join`, before or afterwards.
  /// Without placement, it gets every group, and votes once it has caught up. The call completes
  /// before that, so stop no other node until status() lists the new one as a voter. Ask another
  /// node, because one that catches up may still show the members from before its removal.
  void add_node(raft::node_id id, const std::string& address, std::chrono::milliseconds timeout,
                std::function<void(error)> done);
  std::future<error> add_node(raft::node_id id, const std::string& address,
                              std::chrono::milliseconds timeout = change_timeout);
  /// Removes the node, which may be running or lost. With placement, it first moves its replicas to
  /// others, and does not begin while they cannot take them. Succeeds for a node that is no member.
  void remove_node(raft::node_id id, std::chrono::milliseconds timeout,
                   std::function<void(error)> done);
  std::future<error> remove_node(raft::node_id id,
                                 std::chrono::milliseconds timeout = change_timeout);
  /// Removes a node that has lost its data, and adds it again. An empty `address` means its last
  /// one. Does nothing if the node runs with its data. See also node_options::abandoned.
  void replace_node(raft::node_id id, const std::string& address, std::chrono::milliseconds timeout,
                    std::function<void(error)> done);
  std::future<error> replace_node(raft::node_id id, const std::string& address = {},
                                  std::chrono::milliseconds timeout = change_timeout);

  /// False if this node was removed from the group or is not added yet, so its local state is
  /// stale. Thread-safe.
  [[nodiscard]] bool takes_part_in(const std::string& group) const;

  /// The I/O threads' context, which runs until stop(). Handlers posted to it must not block.
  /// Include <boost/asio/io_context.hpp> to use it.
  [[nodiscard]] boost::asio::io_context& io();
  /// The port bound for peers and native clients.
  [[nodiscard]] std::uint16_t port() const;

  // For a graceful shutdown, call these three in order. All of them block. The first two start
  // their work, log a warning and return if they are called on the only I/O thread, or by an actor
  // or a completion on any I/O thread.

  /// Transfers leadership of every group to other nodes, waiting up to `timeout`. The node
  /// continues to serve by forwarding.
  void hand_over_leadership(std::chrono::milliseconds timeout = std::chrono::milliseconds{2000});
  /// Rejects new requests from peers and clients, which then try another node, and waits up to
  /// `timeout` for those in flight.
  void finish_requests(std::chrono::milliseconds timeout);
  /// Stops the node and completes every request in flight, possibly with outcome_unknown. Waits for
  /// processors to return. Idempotent. On one of the node's own threads it returns at once and the
  /// node stops in the background; the destructor, or stop() on another thread, waits for that.
  void stop();

  /// Internal.
  class internals;
  [[nodiscard]] internals& inside() { return *internals_; }

 private:
  explicit node(std::shared_ptr<internals> parts);
  void ask_catalog(const codec::catalog_request& request, std::chrono::milliseconds timeout,
                   completion done) override;

  std::shared_ptr<internals> internals_;
};

}  // namespace troupe
