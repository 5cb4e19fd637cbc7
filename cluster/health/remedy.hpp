// remedy: what to do about a finding, as text for an operator and as steps that a program can
// follow. Independent of the rules.
//
// A remedy starts with what destroys least, and none deletes a data directory. It suggests
// replacing or removing a node only if every group has a leader on another node that has reported,
// a responding majority, and no conflicting or diverged data. It offers a rescue only while voters
// are missing. To keep a replica, skip an entry or remove a group, every member must have reported.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/types.hpp"

namespace troupe::health {

enum class action : std::uint8_t {
  // On the node's machine; these have no command.
  start_node,     ///< with its own data
  stop_node,      ///< the process at `address`, permanently
  restart_empty,  ///< with a new data directory and --join
  fix_program,    ///< restart it with a program that runs `name` as the others do
  fix_network,
  // With troupectl.
  add_member,
  remove_member,
  replace_member,
  cancel_drain,
  resume_placement,
  cancel_move,
  rescue,
  adopt_replicas,
  keep_replica,
  skip_entry,
  set_aside,  ///< without an index, for a query
  back_up,
  remove_group,
  remove_app,
  start_app,
  resume_app,
  reset_app_time,
  finish_upgrade,
};

/// An action with the arguments that it needs.
struct step {
  action what = action::start_node;
  raft::node_id node{};
  std::string name{};  ///< of a group or an app; for back_up, of the file
  std::string address{};
  raft::log_index index{};
  raft::term term{};
};

/// The troupectl command, with its arguments quoted for a shell; empty if there is none.
std::string command_of(const step& to_take);

/// A complete command line, safe to paste into a shell.
struct command {
  std::string line;
  bool is_destructive = false;  ///< it deletes data, or may give up acknowledged writes
};

struct remedy {
  std::string text;
  /// Those in `text`, in order. Only these are offered for copying, because the rest of the text
  /// may quote what a user or a peer has written.
  std::vector<command> commands;
  /// Alternatives, the preferred one first. Each is a sequence of steps. A later one may give up
  /// data, and applies only under the condition that `text` states.
  std::vector<std::vector<step>> options;

  remedy() = default;
  explicit remedy(std::string words) : text(std::move(words)) {}

  remedy& say(std::string_view words);
  /// Appends `words`, and then a command that is no step. Each of its arguments is quoted.
  remedy& run(std::string_view words, const std::vector<std::string>& arguments,
              bool is_destructive = false);
  /// The same for troupectl.
  remedy& ctl(std::string_view words, std::vector<std::string> arguments,
              bool is_destructive = false);
  /// Starts another option. Appends `words`, and then the step's command.
  remedy& offer(std::string_view words, step first);
  /// The same, but continues the last option.
  remedy& then(std::string_view words, step next);
  /// Starts an option that takes the same action on each of these nodes.
  template <class Nodes>
  remedy& offer(std::string_view words, action what, const Nodes& nodes,
                const std::string& name = {}) {
    options.emplace_back();
    for (const auto node : nodes) options.back().push_back({what, node, name});
    return say(words);
  }
};

}  // namespace troupe::health
