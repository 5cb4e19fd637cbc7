#include "apps/ctl/completion.hpp"

#include <algorithm>

namespace troupe::apps {
namespace {

/// Single-quotes a text for a shell.
std::string quoted(const std::string& text) {
  std::string all = "'";
  for (const char c : text) {
    if (c == '\'') {
      all += "'\\''";
    } else {
      all += c == '\n' ? ' ' : c;
    }
  }
  return all + "'";
}

std::string joined(const std::vector<std::string>& words, const std::string& between) {
  std::string all;
  for (const auto& word : words) {
    if (!all.empty()) all += between;
    all += word;
  }
  return all;
}

/// " kv put" for each command: the patterns that shells match the typed words against.
std::vector<std::string> quoted_paths(const described_command& program) {
  std::vector<std::string> paths;
  for (const auto* which : all_of(program)) {
    if (!which->path.empty()) paths.push_back(quoted(" " + which->path));
  }
  return paths;
}

struct proposal {
  std::string word;
  std::string help;
};

/// The possible next words. Global options are allowed anywhere.
std::vector<proposal> proposals_of(const described_command& program,
                                   const described_command& which) {
  std::vector<proposal> all;
  all.reserve(which.commands.size());
  for (const auto& below : which.commands) all.push_back({name_of(below), below.help});
  for (const auto& argument : which.arguments) {
    for (const auto& choice : argument.choices) all.push_back({choice, argument.help});
  }
  for (const auto* each : {&which, &program}) {
    for (const auto& option : each->options) {
      const bool is_there = std::any_of(all.begin(), all.end(),
                                        [&option](const auto& p) { return p.word == option.name; });
      if (!is_there) all.push_back({option.name, option.help});
    }
  }
  return all;
}

/// The options that take a value, each once: either those with choices or those without.
std::vector<const described_option*> options_with_value(const described_command& program,
                                                        bool with_choices) {
  std::vector<const described_option*> found;
  for (const auto* which : all_of(program)) {
    for (const auto& option : which->options) {
      const bool is_there = std::any_of(found.begin(), found.end(), [&option](const auto* known) {
        return known->name == option.name;
      });
      const bool fits = option.takes_value && option.choices.empty() != with_choices;
      if (fits && !is_there) found.push_back(&option);
    }
  }
  return found;
}

}  // namespace

std::string bash_completion(const described_command& program) {
  std::string text =
      "# source <(troupectl completion bash)\n"
      "_troupectl() {\n"
      "  local word=${COMP_WORDS[COMP_CWORD]} before=${COMP_WORDS[COMP_CWORD-1]} at= words= i\n"
      "  for ((i = 1; i < COMP_CWORD; i++)); do\n"
      "    case \"$at ${COMP_WORDS[i]}\" in\n"
      "      ";
  text += joined(quoted_paths(program), "|") + ") at+=\" ${COMP_WORDS[i]}\" ;;\n    esac\n  done\n";
  text += "  case $before in\n";
  for (const auto* option : options_with_value(program, true)) {
    text += "    " + option->name + ") words=" + quoted(joined(option->choices, " ")) + " ;;\n";
  }
  std::vector<std::string> others;
  for (const auto* option : options_with_value(program, false)) others.push_back(option->name);
  text += "    " + joined(others, "|") + ") COMPREPLY=(); return ;;\n";
  text += "    *) case $at in\n";
  for (const auto* which : all_of(program)) {
    std::vector<std::string> words;
    for (const auto& each : proposals_of(program, *which)) words.push_back(each.word);
    const auto at = which->path.empty() ? std::string() : " " + which->path;
    text += "      " + quoted(at) + ") words=" + quoted(joined(words, " ")) + " ;;\n";
  }
  text +=
      "    esac ;;\n"
      "  esac\n"
      "  mapfile -t COMPREPLY < <(compgen -W \"$words\" -- \"$word\")\n"
      "}\n"
      "complete -o default -F _troupectl troupectl\n";
  return text;
}

std::string zsh_completion(const described_command& program) {
  std::string text =
      "#compdef troupectl\n"
      "# source <(troupectl completion zsh), or as _troupectl in a folder of $fpath\n"
      "_troupectl() {\n"
      "  local at= word\n"
      "  local -a found\n"
      "  for word in ${words[2,CURRENT-1]}; do\n"
      "    case \"$at $word\" in\n"
      "      (";
  text += joined(quoted_paths(program), "|") + ") at+=\" $word\" ;;\n    esac\n  done\n";
  text += "  case ${words[CURRENT-1]} in\n";
  for (const auto* option : options_with_value(program, true)) {
    text += "    (" + option->name + ") found=(" + joined(option->choices, " ") + ") ;;\n";
  }
  std::vector<std::string> others;
  for (const auto* option : options_with_value(program, false)) others.push_back(option->name);
  text += "    (" + joined(others, "|") + ") _files; return ;;\n";
  text += "    (*) case $at in\n";
  for (const auto* which : all_of(program)) {
    const auto at = which->path.empty() ? std::string() : " " + which->path;
    text += "      (" + quoted(at) + ") found=(";
    for (const auto& each : proposals_of(program, *which)) {
      text += "\n        " + quoted(each.word + ":" + each.help);
    }
    text += ") ;;\n";
  }
  text +=
      "    esac ;;\n"
      "  esac\n"
      "  _describe troupectl found || _files\n"
      "}\n"
      // Loaded from $fpath, the file is itself the first call of the function.
      "if [[ $funcstack[1] == _troupectl ]]; then _troupectl\n"
      "else compdef _troupectl troupectl; fi\n";
  return text;
}

std::string fish_completion(const described_command& program) {
  std::string text =
      "# troupectl completion fish | source\n"
      "function __troupectl_at\n"
      "  set -l at ''\n"
      "  for word in (commandline -opc)[2..-1]\n"
      "    switch \"$at $word\"\n"
      "      case ";
  text += joined(quoted_paths(program), " ") +
          "\n        set at \"$at $word\"\n    end\n  end\n  test \"$at\" = \"$argv[1]\"\nend\n";
  for (const auto* which : all_of(program)) {
    const auto at = which->path.empty() ? std::string() : " " + which->path;
    // Global options are allowed anywhere.
    const auto place =
        which->path.empty() ? std::string() : " -n " + quoted("__troupectl_at " + quoted(at));
    for (const auto& below : which->commands) {
      text += "complete -c troupectl -f -n " + quoted("__troupectl_at " + quoted(at)) + " -a " +
              quoted(name_of(below)) + " -d " + quoted(below.help) + "\n";
    }
    for (const auto& option : which->options) {
      text += "complete -c troupectl" + place + " -l " + quoted(option.name.substr(2));
      if (option.takes_value) text += " -r";
      if (!option.choices.empty()) text += " -f -a " + quoted(joined(option.choices, " "));
      text += " -d " + quoted(option.help) + "\n";
    }
  }
  return text;
}

}  // namespace troupe::apps
