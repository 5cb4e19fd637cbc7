#include "apps/ctl/command_tree.hpp"

#include <algorithm>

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
          option.get_description(), choices_of(option), option.get_items_expected_max() > 0,
          option.get_required()};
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
      const auto* option = find_option(*at, name);
      if (option == nullptr) option = find_option(program, name);
      if (option == nullptr) return unknown_option(program, *at, name);
      if (option->takes_value && name == word) ++i;
      continue;
    }
    if (at->commands.empty() || word.starts_with('-')) continue;
    const auto below = std::find_if(at->commands.begin(), at->commands.end(),
                                    [&word](const auto& each) { return name_of(each) == word; });
    if (below == at->commands.end()) {
      std::vector<std::string> known;
      known.reserve(at->commands.size());
      for (const auto& each : at->commands) known.push_back(name_of(each));
      return unknown(at->path.empty() ? "command" : at->path + " command", word, known);
    }
    at = &*below;
  }
  return {};
}

}  // namespace troupe::apps
