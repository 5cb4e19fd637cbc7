#include "apps/ctl/command_tree.hpp"

#include <algorithm>
#include <cstdlib>
#include <optional>

#include "codec/saved_text.hpp"
#include "server/nearest_name.hpp"

namespace troupe::apps {
namespace {

/// CLI11 encodes the allowed values in the type name: "TEXT:{table,json}".
std::vector<std::string> choices_of(const CLI::Option& option) {
  const auto type = option.get_type_name();
  const auto begin = type.find('{');
  const auto end = type.find('}');
  if (begin == std::string::npos || end == std::string::npos) return {};
  return CLI::detail::split(type.substr(begin + 1, end - begin - 1), ',');
}

described_option describe_option(const CLI::Option& option) {
  const bool has_name = !option.get_lnames().empty();
  return {has_name ? "--" + option.get_lnames().front() : option.get_name(true),
          option.get_description(),
          choices_of(option),
          option.get_items_expected_max() > 0,
          option.get_required(),
          option.get_delimiter() != '\0'};
}

described_command describe_below(const CLI::App& app, const std::string& path) {
  described_command found{path, app.get_description(), app.get_footer(), {}, {}, {}};
  for (const auto* option : app.get_options({})) {
    // Every command has --help; list only the program's.
    if (option == app.get_help_ptr() && !path.empty()) continue;
    auto& kind = option->get_lnames().empty() ? found.arguments : found.options;
    kind.push_back(describe_option(*option));
  }
  for (const auto* below : app.get_subcommands({})) {
    auto name = path.empty() ? path : path + ' ';
    name += below->get_name();
    found.commands.push_back(describe_below(*below, name));
  }
  return found;
}

const described_option* find_option(const described_command& which, const std::string& name) {
  const auto at = std::find_if(which.options.begin(), which.options.end(),
                               [&name](const auto& option) { return option.name == name; });
  return at == which.options.end() ? nullptr : &*at;
}

std::string unknown(const std::string& what, const std::string& word,
                    const std::vector<std::string>& known) {
  const auto nearest = nearest_name(word, known);
  return "unknown " + what + " \"" + word + '"' +
         (nearest.empty() ? "; see --help" : "; did you mean \"" + nearest + "\"?");
}

std::string unknown_option(const described_command& program, const described_command& which,
                           const std::string& name) {
  std::vector<std::string> known;
  for (const auto* each : {&which, &program}) {
    for (const auto& option : each->options) known.push_back(option.name);
  }
  return unknown("option", name, known);
}

/// The option that "--name" or "--name=value" names; null for any other word.
const described_option* option_in(const described_command& program, const described_command& which,
                                  const std::string& word) {
  const auto name = word.substr(0, word.find('='));
  const auto* option = find_option(which, name);
  return option != nullptr ? option : find_option(program, name);
}

const described_command* find_command(const described_command& parent, const std::string& name) {
  const auto at = std::find_if(parent.commands.begin(), parent.commands.end(),
                               [&name](const auto& each) { return name_of(each) == name; });
  return at == parent.commands.end() ? nullptr : &*at;
}

/// `path` is empty or ends with a space.
void reject_empty_below(CLI::App& app, const std::string& path,
                        const std::vector<std::string>& exempt) {
  for (auto* option : app.get_options()) {
    const auto described = describe_option(*option);
    const bool is_exempt = std::ranges::count(exempt, described.name) > 0 ||
                           std::ranges::count(exempt, path + described.name) > 0;
    if (is_exempt || !described.takes_value) continue;
    option->check([](const std::string& value) {
      return std::string(value.empty() ? "must not be empty" : "");
    });
  }
  for (auto* below : app.get_subcommands({})) {
    reject_empty_below(*below, path + below->get_name() + ' ', exempt);
  }
}

std::string without_leading_zeros(std::string number) {
  const auto begin = std::min(number.find_first_not_of(" \t+-"), number.size());
  auto end = begin;
  while (number[end] == '0' && number[end + 1] >= '0' && number[end + 1] <= '9') ++end;
  number.erase(begin, end - begin);
  return number;
}

}  // namespace

described_command describe_commands(const CLI::App& app) {
  return describe_below(app, {});
}

std::string name_of(const described_command& which) {
  return which.path.substr(which.path.rfind(' ') + 1);
}

std::vector<const described_command*> all_of(const described_command& which) {
  std::vector<const described_command*> all{&which};
  for (const auto& below : which.commands) {
    const auto found = all_of(below);
    all.insert(all.end(), found.begin(), found.end());
  }
  return all;
}

std::string unknown_word(const described_command& program, const std::vector<std::string>& words) {
  const auto* at = &program;
  for (std::size_t i = 0; i < words.size(); ++i) {
    const auto& word = words[i];
    if (word == "--") return {};
    if (word.starts_with("--")) {
      const auto name = word.substr(0, word.find('='));
      const auto* option = option_in(program, *at, word);
      if (option == nullptr) return unknown_option(program, *at, name);
      if (option->takes_value && name == word) ++i;
      continue;
    }
    if (at->commands.empty() || word.starts_with('-')) continue;
    const auto* const below = find_command(*at, word);
    if (below == nullptr) {
      std::vector<std::string> known;
      known.reserve(at->commands.size());
      for (const auto& each : at->commands) known.push_back(name_of(each));
      return unknown(at->path.empty() ? "command" : at->path + " command", word, known);
    }
    at = below;
  }
  return {};
}

void decode_variables(CLI::App& app) {
  for (auto* option : app.get_options()) {
    if (option->get_envname().empty()) continue;
    option->transform([](const std::string& value) { return codec::decode_variable(value).text; });
  }
  for (auto* below : app.get_subcommands({})) decode_variables(*below);
}

void ignore_leading_zeros(CLI::App& app) {
  for (auto* option : app.get_options()) {
    const auto type = option->get_type_name();
    if (!type.starts_with("INT") && !type.starts_with("UINT")) continue;
    option->transform([](const std::string& value) { return without_leading_zeros(value); });
  }
  for (auto* below : app.get_subcommands({})) ignore_leading_zeros(*below);
}

void reject_invalid_variables(CLI::App& app) {
  for (auto* option : app.get_options()) {
    const char* const value = std::getenv(option->get_envname().c_str());
    if (value == nullptr || *value == '\0' || option->count() > 0) continue;
    option->add_result(value);
    if (option->count() > 0) option->run_callback();
  }
  for (auto* selected : app.get_subcommands()) reject_invalid_variables(*selected);
}

void reject_empty_values(CLI::App& app, const std::vector<std::string>& exempt) {
  reject_empty_below(app, {}, exempt);
}

raft::expected<std::vector<std::string>, std::string> with_explicit_empty_values(
    const described_command& program, const std::vector<std::string>& words) {
  std::vector<std::string> out;
  const auto* at = &program;
  auto word = words.begin();
  for (; word != words.end() && *word != "--"; ++word) {
    out.push_back(*word);
    const auto* const option = option_in(program, *at, *word);
    if (option == nullptr) {
      if (const auto* const below = find_command(*at, *word)) at = below;
      continue;
    }
    std::optional<std::string> value;
    if (*word != option->name) {
      value = word->substr(option->name.size() + 1);
    } else if (option->takes_value && word + 1 != words.end()) {
      value = *++word;
      if (option_in(program, *at, *value) != nullptr) {
        return raft::unexpected(option->name + " needs a value, but is followed by " + *value);
      }
    }
    if (!value) continue;
    // CLI11 drops the empty elements of a list, so "$A,$B" could leave no value at all.
    if (option->is_list && value->find_first_not_of(',') == std::string::npos) value->clear();
    if (option->takes_value) {
      out.back() = option->name;
      out.push_back(*value);
    } else if (value->empty()) {
      return raft::unexpected(option->name + ": must not be empty; write it without \"=\"");
    }
  }
  out.insert(out.end(), word, words.end());
  return out;
}

}  // namespace troupe::apps
