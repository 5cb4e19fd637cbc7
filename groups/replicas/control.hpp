// control: gives an operator's decision about a group's processor to the running node, which
// forwards it to the node that acts on it. Independent of HTTP.
// docs/how-to/troubleshoot.md#faulty-processors.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "actors/result.hpp"
#include "codec/control.hpp"

namespace troupe {

class node;

namespace actors {
class peer_links;
}  // namespace actors

/// `done` is called once, from any thread. Repeating a decision is harmless. Errors: unknown_group,
/// unknown_peer, refused (the group's state does not allow it), no_leader, not_leader, unreachable,
/// overloaded, outcome_unknown.
void control_group(node& on, const std::string& group, const codec::control& wanted,
                   std::function<void(error)> done);

namespace groups {

class group_entry;
struct control_request;

inline constexpr std::chrono::milliseconds control_timeout{5'000};

/// To the local replica, which declines a decision that is for the leader unless it leads.
void send_control(const group_entry& entry, control_request&& r);
/// To that node's replica, which does not pass it on.
void ask_control(const actors::peer_links& links, raft::node_id node,
                 const codec::group_control& sent, actors::clock::time_point now,
                 std::chrono::milliseconds timeout, completion done);

}  // namespace groups
}  // namespace troupe
