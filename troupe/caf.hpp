// caf: for programs built from CAF 0.17 actors: a typed actor as a group's processor, and a group
// as a typed actor. This is the only public header that includes CAF. See examples/actor_processor.
#pragma once

#include <memory>
#include <string>

#include "actors/apply_command.hpp"
#include "groups/messages.hpp"
#include "troupe/group.hpp"
#include "troupe/node.hpp"

namespace troupe {

/// A function (caf::actor_system&, const std::shared_ptr<persistence::group_state>& data) that
/// spawns the group's actors::processor_actor in the node's actor system. It is called again each
/// time the replica restarts; `data->applied()` is the last index in the stored state.
///
/// The actor accepts these messages of troupe::actors:
///   apply_batch   Start a write with `data->begin()`. Apply `commands` in order, each through
///                 apply_command(), which undoes rejected commands and handles sessions. Commit the
///                 write with `change_at(count)` and reply with apply_done{status, applied,
///                 replies}. Apply at least one command; the rest are sent again. Only one batch is
///                 in flight at a time. Data and replies must be the same on every node.
///   query_job     Complete each of `queries` with `done->answer()` or `done->fail()`, reading from
///                 `data->view()`. Check the view's read_status() first.
///   leadership    Carries a member_state, for display and for work outside apply.
///
/// A commit that returns status_code::stalled wrote nothing: wait briefly and commit again before
/// replying. Put any other failure into apply_done::status. It stops the node, except for `fenced`
/// (a newer replica owns the data) and `lacking` (memory or file descriptors are short). Those two
/// stop only this actor, and after `lacking` a new one is spawned.
using groups::processor_maker;

/// Like node::add(), with the same errors, for a group whose processor is an actor.
error add_actor_processor(node& on, std::string name, processor_maker maker);

/// Like group::propose().
struct group_command {
  raft::bytes data;
  propose_options options;
};

/// Like group::query().
struct group_query {
  raft::bytes request;
  query_options options;
};

/// Internal: sent by the handle to itself when a request completes.
struct group_answer {
  std::shared_ptr<caf::typed_response_promise<response>> asked;
  std::shared_ptr<result> answer;
};

/// A group as a typed actor, inside a node or a client.
///   accepts  group_command and group_query, and replies with a response or a caf::error
///   blocks   no
///   limit    the group's own; further requests fail at once with overloaded
using group_actor_handle =
    caf::typed_actor<caf::replies_to<group_command>::with<response>,
                     caf::replies_to<group_query>::with<response>, caf::reacts_to<group_answer>>;

/// Spawns the handle in `system`, which may be the program's own. It runs until its last reference
/// is dropped or it receives an exit message; in a node's system, it delays node::stop() until
/// then. Give CAF's request() a longer timeout than the options, so the group's result comes first.
group_actor_handle spawn_group_actor_handle(caf::actor_system& system, group to);

/// Converts the handle's caf::error. Any other error, such as a CAF timeout, is outcome_unknown.
error failure_of(const caf::error& e);

}  // namespace troupe

// Start your own block of type IDs at caf::id_block::troupe_handles::end.
CAF_BEGIN_TYPE_ID_BLOCK(troupe_handles, caf::id_block::troupe_groups::end)
CAF_ADD_TYPE_ID(troupe_handles, (troupe::response))
CAF_ADD_TYPE_ID(troupe_handles, (troupe::group_command))
CAF_ADD_TYPE_ID(troupe_handles, (troupe::group_query))
CAF_ADD_TYPE_ID(troupe_handles, (troupe::group_answer))
CAF_END_TYPE_ID_BLOCK(troupe_handles)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::response)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::group_command)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::group_query)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::group_answer)
