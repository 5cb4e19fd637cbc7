// control: gives an operator's decision about a group's processor to the running node, which
// forwards it to the node that acts on it. Independent of HTTP. docs/how-to/repair-a-processor.md.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>

#include "actors/result.hpp"
#include "codec/control.hpp"

namespace troupe {

class node;

/// `done` is called once, from any thread. Repeating a decision is harmless. Errors: unknown_group,
/// unknown_peer, refused (the group's state does not allow it), no_leader, not_leader, unreachable,
/// overloaded, outcome_unknown.
void control_group(node& on, const std::string& group, const codec::control& wanted,
                   std::function<void(error)> done);

namespace groups {

class group_entry;

inline constexpr std::chrono::milliseconds control_timeout{5'000};

/// To the local member; `entry` is null if there is no such group.
void send_control(const std::shared_ptr<group_entry>& entry, const codec::control& wanted,
                  bool may_forward, completion done);

}  // namespace groups
}  // namespace troupe
