// command_tree: a program's commands and options as its parser defines them. The single source for
// help, completion, man pages and typo hints. Independent of what the commands do.
#pragma once

#include <CLI/CLI.hpp>
#include <string>
#include <vector>

#include "raft/expected.hpp"

namespace troupe::apps {

struct described_option {
  std::string name;  ///< "--limit", or "key" for a positional argument
  std::string help;
  std::vector<std::string> choices;  ///< empty: any value
  bool takes_value = true;
  bool is_required = false;
  bool is_list = false;  ///< its values may be separated by commas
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

/// Makes each option that has an environment variable decode its value (codec/saved_text.hpp).
void decode_variables(CLI::App& app);

/// Makes integer options and arguments ignore leading zeros. CLI11 would read 010 as 8.
void ignore_leading_zeros(CLI::App& app);

/// After parsing: throws CLI::ParseError for a variable whose value is invalid. CLI11 2.4 ignores
/// such a variable, so a mistyped TROUPE_ENDPOINTS would send the command to the default cluster.
void reject_invalid_variables(CLI::App& app);

/// Makes every option and argument reject an empty value, which is what an unset shell variable
/// leaves: it must not drop a condition or widen a selection. `exempt` lists those that accept one,
/// as "kv put value", "kv list --prefix", or "--token" for that option of any command.
void reject_empty_values(CLI::App& app, const std::vector<std::string>& exempt);

/// Replaces "--name=" with "--name" and an empty word, because CLI11 would take the next word as
/// the value. Fails for a switch with an empty value, and for an option followed by another option.
raft::expected<std::vector<std::string>, std::string> with_explicit_empty_values(
    const described_command& program, const std::vector<std::string>& words);

}  // namespace troupe::apps
