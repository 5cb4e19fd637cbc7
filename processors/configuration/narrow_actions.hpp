// narrow_actions: the actions that a permission may have besides r, w and rw: for actors from
// level 4, and for the groups of kinds from level 7. Independent of which request needs which.
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <string_view>

namespace troupe::processors::auth {

struct permission_command;

// These are texts in the log: never change.
constexpr std::string_view actor_resource_prefix = "@actor:";
/// Precedes the name of a command or query, in which '*' matches any text.
constexpr std::string_view action_call_prefix = "call:";
constexpr std::string_view action_watch = "watch";
constexpr std::string_view action_list = "list";
constexpr std::string_view action_states = "states";
/// To issue tokens for end users, and so to call as any of them.
constexpr std::string_view action_issue = "issue";
constexpr std::string_view group_resource_prefix = "@group:";
constexpr std::string_view action_command = "command";
constexpr std::string_view action_query = "query";

/// For messages.
constexpr std::string_view actor_actions_text =
    "r, w, rw, call:HANDLER, watch, list, states or issue";

constexpr bool is_broad_action(std::string_view action) {
  return action == "r" || action == "w" || action == "rw";
}

constexpr bool is_group_action(std::string_view action) {
  return action == action_command || action == action_query;
}

/// Only those for actors.
constexpr bool is_narrow_action(std::string_view action) {
  constexpr std::size_t action_bytes_max = 128;
  if (!action.starts_with(action_call_prefix)) {
    return action == action_watch || action == action_list || action == action_states ||
           action == action_issue;
  }
  const auto is_name_part = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') || c == '_' ||
           c == '*';
  };
  const auto handler = action.substr(action_call_prefix.size());
  return !handler.empty() && action.size() <= action_bytes_max &&
         std::ranges::all_of(handler, is_name_part);
}

/// Nullopt unless it grants or revokes such an action. decode_command() rejects such a command, as
/// earlier releases do.
std::optional<permission_command> decode_narrow_permission(std::string_view bytes);

}  // namespace troupe::processors::auth
