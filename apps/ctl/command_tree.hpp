// command_tree: a program's commands and options as its parser defines them. The single source for
// help, completion, man pages and typo hints. Independent of what the commands do.
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

namespace troupe::apps {

struct described_option {
  std::string name;  ///< "--limit", or "key" for a positional argument
  std::string help;
  std::vector<std::string> choices;  ///< empty: any value
  bool takes_value = true;
  bool is_required = false;
};

struct described_command {
  std::string path;  ///< "kv put"; empty for the program itself
  std::string help;
  std::string footer;
  std::vector<described_option> options;
  std::vector<described_option> arguments;  ///< positional, in order
  std::vector<described_command> commands;
};

described_command describe_commands(const CLI::App& app);

/// The last word of its path.
std::string name_of(const described_command& which);
/// The command and all its subcommands, parents first.
std::vector<const described_command*> all_of(const described_command& which);

/// An error for the first word that is neither a command nor an option, with the closest match.
/// Empty if all words are known.
std::string unknown_word(const described_command& program, const std::vector<std::string>& words);

}  // namespace troupe::apps
