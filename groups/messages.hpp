// messages: what the actors of this folder say to each other beyond the roles' own messages. Knows
// nothing of processors' data.
#pragma once

#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "actors/logging.hpp"
#include "actors/messages.hpp"
#include "codec/control.hpp"
#include "codec/membership.hpp"
#include "groups/cluster_view.hpp"
#include "groups/replica_start.hpp"
#include "groups/request_gate.hpp"
#include "groups/rescue_view.hpp"
#include "troupe/processor.hpp"

namespace troupe::groups {

using actors::clock;
using actors::promise_ptr;

// A replica answers the promise of each of these requests, or declines it (actors/result.hpp).

struct propose_request {
  raft::bytes command;
  std::optional<raft::term> expected_term;
  clock::time_point deadline;
  promise_ptr done;
  bool in_session = false;
  clock::time_point came{};  ///< at this node
  trace_ptr trace{};
  std::string caller{};
  /// If not empty, `command` is the list of these. Each gets an index, and the last one replies.
  std::vector<raft::bytes> channel_commands{};

  [[nodiscard]] bool is_for_channels() const { return !channel_commands.empty(); }
};

struct query_request {
  raft::bytes request;
  troupe::consistency consistency = consistency::linearizable;
  clock::time_point deadline;
  promise_ptr done;
  /// The response is only the read index, and the processor is not asked. Must be linearizable.
  bool is_barrier = false;
  std::optional<raft::log_index> after{};  ///< see query_options
  bool is_for_channels = false;            ///< see actors::waiting_query
};

class open_batch;

/// Requests for one group that share a message.
struct request_batch {
  std::shared_ptr<open_batch> proposals;  ///< may be null
  std::vector<query_request> queries;     ///< those of one frame
};

struct transfer_request {
  raft::node_id to;
  clock::time_point deadline;
  promise_ptr done;
};

struct change_request {
  codec::membership_request wanted;
  clock::time_point deadline;
  promise_ptr done;
};

/// What the member has applied goes to disk, and its log loses what nobody needs any more.
struct snapshot_request {
  std::shared_ptr<std::function<void(const error&)>> done;
};

/// See backup/rescue.hpp. The member fills `view` before it answers.
struct rescue_request {
  std::string plan;
  std::shared_ptr<rescue_view> view;
  promise_ptr done;
};

/// See groups/replicas/control.hpp.
struct control_request {
  codec::control wanted;
  clock::time_point deadline;
  promise_ptr done;
};

struct status_request {
  std::shared_ptr<std::function<void(group_status, std::string not_ready)>> done;
};

/// For the anchor's leader: propose this `founding` entry.
struct found_groups {
  raft::bytes entry;
};

using group_actor =
    actors::member_actor::extend<caf::reacts_to<query_request>, caf::reacts_to<request_batch>,
                                 caf::reacts_to<transfer_request>, caf::reacts_to<change_request>,
                                 caf::reacts_to<snapshot_request>, caf::reacts_to<status_request>,
                                 caf::reacts_to<rescue_request>, caf::reacts_to<found_groups>,
                                 caf::reacts_to<control_request>, caf::reacts_to<actors::apply_now>,
                                 caf::reacts_to<actors::flush>>;

// ---- forwarder ---------------------------------------------------------------------------------

/// Another node leads the group than before, or the local replica has begun to serve it.
struct leader_changed {
  std::string group;
  raft::node_id leader;
  bool former_is_gone = false;  ///< nothing is heard from its node any more
};

/// See groups/requests/routed_request.hpp.
class routed_request;

struct route {
  std::shared_ptr<routed_request> request;
  raft::node_id leader{};  ///< as the replica that has declined it knows
};

/// The node that was asked has responded, or cannot.
struct hop_ended {
  std::shared_ptr<routed_request> request;
  error why;
  bool is_repeated = false;  ///< otherwise the caller has its result
};

using forwarder_actor = caf::typed_actor<caf::reacts_to<leader_changed>, caf::reacts_to<route>,
                                         caf::reacts_to<hop_ended>, caf::reacts_to<actors::woken>>;

// ---- query pool --------------------------------------------------------------------------------

/// Something waits in the pool's queue.
struct answer_next {};

using query_worker_actor = caf::typed_actor<caf::reacts_to<answer_next>>;

// ---- registry ----------------------------------------------------------------------------------

/// How to make the processor actor of a group; called again after each restart.
using processor_maker = std::function<actors::processor_actor(
    caf::actor_system&, const std::shared_ptr<persistence::group_state>&)>;

struct group_spec {
  std::string name;
  raft::group_id id;
  processor_maker make_processor;
  /// The program lacks the processor: the replica votes and stores the log, but applies nothing.
  bool is_stand_in = false;
  std::shared_ptr<request_gate> gate{};  ///< null for most groups
  /// Set by the replica keeper for a shard; empty for a group that is on every node.
  std::string app{};
  bool is_of_kind = false;  ///< `app` is a kind
  bool is_built_in = false;  ///< see built_in_processor.hpp

  [[nodiscard]] bool is_shard() const { return !app.empty(); }
  /// Whether it sends and receives messages.
  [[nodiscard]] bool has_channels() const { return gate ? gate->has_channels() : !is_built_in; }
  /// A name that no later group can have: that of codec::exact_group_name() for a kind's group.
  [[nodiscard]] std::string exact_name() const;
  /// For ordinary events. A kind may have thousands of groups, which would flood the log.
  [[nodiscard]] actors::severity routine() const {
    return is_of_kind ? actors::severity::debug : actors::severity::info;
  }
};

/// Fails with invalid_argument for a name that a program may not give a group.
error check_name(const group_spec& spec);

struct add_group {
  group_spec spec;
};

struct added {
  error why;  ///< code ok, duplicate_group or invalid_argument
};

/// Ends the group's replica and removes it from local_groups. `done` succeeds once nothing of it
/// can write to the stores any more; also if the group was not running.
struct stop_group {
  raft::group_id id;
  promise_ptr done;
};

/// Which member does this text name, in this group?
struct resolve_peer {
  std::string group;
  std::string peer;
};

struct resolved_peer {
  error why;  ///< code ok, unknown_group, unparsable_peer or unknown_peer
  raft::node_id node;
  std::optional<group_actor> group;
};

struct restart_group {
  raft::group_id id;
};

/// The roster of nodes changed.
struct nodes_changed {};

using roster_keeper_actor = caf::typed_actor<caf::reacts_to<nodes_changed>>;

using registry_actor = caf::typed_actor<
    caf::replies_to<add_group>::with<added>, caf::replies_to<resolve_peer>::with<resolved_peer>,
    caf::reacts_to<restart_group>, caf::reacts_to<nodes_changed>, caf::reacts_to<stop_group>>;

// ---- cluster keeper ----------------------------------------------------------------------------

struct peer_question {
  raft::bytes report;
  promise_ptr done;
};

struct peer_response {
  raft::node_id peer;
  std::uint64_t round = 0;  ///< of process_choice, when the peer was asked
  error_code code = error_code::ok;
  raft::bytes report;
};

struct anchor_status {
  raft::group_id group;
  std::optional<anchor_view> view;  ///< none while the replica is not ready
};

/// See founder::holds and founder::committed.
struct held_replica {
  raft::group_id group;
  codec::founding derived;
  std::uint64_t lineage = 0;
  codec::founding_state committed;
  raft::node_id leader;
};

struct forget_founding {
  raft::group_id group;
  promise_ptr done;
};

struct groups_added {};

using cluster_keeper_actor =
    caf::typed_actor<caf::reacts_to<actors::flush>, caf::reacts_to<actors::woken>,
                     caf::reacts_to<peer_question>, caf::reacts_to<peer_response>,
                     caf::reacts_to<anchor_status>, caf::reacts_to<held_replica>,
                     caf::reacts_to<groups_added>, caf::reacts_to<forget_founding>>;

// ---- client ------------------------------------------------------------------------------------

/// A request of a client on its way to the group's leader.
struct client_request {
  codec::request request;
  clock::time_point deadline;
  promise_ptr done;
};

struct client_answer {
  client_request asked;
  std::size_t node = 0;  ///< whom we asked
  error why;
};

using client_router_actor =
    caf::typed_actor<caf::reacts_to<client_request>, caf::reacts_to<client_answer>,
                     caf::reacts_to<actors::woken>>;

/// Before a system begins in which these messages are sent.
void register_messages(caf::actor_system_config& config);

}  // namespace troupe::groups

#define TROUPE_GROUP_MESSAGES(X)      \
  X(troupe::groups::query_request)    \
  X(troupe::groups::request_batch)    \
  X(troupe::groups::transfer_request) \
  X(troupe::groups::snapshot_request) \
  X(troupe::groups::status_request)   \
  X(troupe::groups::change_request)   \
  X(troupe::groups::leader_changed)   \
  X(troupe::groups::route)            \
  X(troupe::groups::hop_ended)        \
  X(troupe::groups::answer_next)      \
  X(troupe::groups::add_group)        \
  X(troupe::groups::added)            \
  X(troupe::groups::stop_group)       \
  X(troupe::groups::resolve_peer)     \
  X(troupe::groups::resolved_peer)    \
  X(troupe::groups::restart_group)    \
  X(troupe::groups::nodes_changed)    \
  X(troupe::groups::found_groups)     \
  X(troupe::groups::peer_question)    \
  X(troupe::groups::peer_response)    \
  X(troupe::groups::anchor_status)    \
  X(troupe::groups::held_replica)     \
  X(troupe::groups::forget_founding)  \
  X(troupe::groups::groups_added)     \
  X(troupe::groups::client_request)   \
  X(troupe::groups::client_answer)    \
  X(troupe::groups::rescue_request)   \
  X(troupe::groups::control_request)

#define TROUPE_ADD_GROUP_TYPE_ID(type) CAF_ADD_TYPE_ID(troupe_groups, (type))
CAF_BEGIN_TYPE_ID_BLOCK(troupe_groups, caf::id_block::troupe_actors::end)
TROUPE_GROUP_MESSAGES(TROUPE_ADD_GROUP_TYPE_ID)
CAF_END_TYPE_ID_BLOCK(troupe_groups)
TROUPE_GROUP_MESSAGES(TROUPE_ALLOW_LOCAL)
TROUPE_GROUP_MESSAGES(TROUPE_DECLARE_MESSAGE)
