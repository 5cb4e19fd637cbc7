#include "server/options_sources.hpp"

#include <unistd.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <array>
#include <cctype>
#include <cstdlib>
#include <filesystem>
#include <fstream>
#include <iterator>

#include "codec/release.hpp"
#include "codec/saved_text.hpp"
#include "server/nearest_name.hpp"
#include "server/options_file.hpp"
#include "server/options_table.hpp"

namespace troupe::apps {
namespace {

constexpr std::size_t file_bytes_max = 1U << 20U;

raft::unexpected<early_exit> refuse_setting(const std::string& reason) {
  return raft::unexpected<early_exit>(bad_setting(reason));
}

std::vector<std::string> setting_names(const program& p) {
  std::vector<std::string> names;
  names.reserve(p.settings.size());
  for (const auto& s : p.settings) names.emplace_back(s.name);
  return names;
}

const setting* find_setting(const program& p, std::string_view name) {
  for (const auto& s : p.settings) {
    if (s.name == name) return &s;
  }
  return nullptr;
}

/// "log-level" for LOG_LEVEL, --log-level and TROUPE_LOG_LEVEL.
std::string usual_spelling(std::string_view name) {
  std::string usual;
  for (const char c : name) {
    usual += c == '_' ? '-' : static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  for (const std::string_view before : {"--", "troupe-"}) {
    if (usual.starts_with(before)) usual.erase(0, before.size());
  }
  return usual;
}

/// "; did you mean X?", or a pointer to --help.
std::string hint(const program& p, const std::string& name, std::string_view before) {
  const auto nearest = nearest_name(usual_spelling(name), setting_names(p));
  if (nearest.empty()) return "; see " + p.name + " --help";
  return "; did you mean " + std::string(before) + nearest + "?";
}

// ---- flags -------------------------------------------------------------------------------------

void add_option(CLI::App& app, const setting& s, std::string& text) {
  const auto flag = "--" + std::string(s.name);
  auto* option = *s.value_name == '\0' ? app.add_flag(flag, text, help_of(s))
                                       : app.add_option(flag, text, help_of(s));
  // A wrapper script appends to fixed arguments: the last one wins.
  option->multi_option_policy(CLI::MultiOptionPolicy::TakeLast)
      ->option_text(s.value_name)
      ->group(s.section);
}

void describe(const program& p, CLI::App& app) {
  app.name(p.name);
  app.description(p.description.empty() ? "A node of a Troupe cluster." : p.description);
  const auto own = codec::release_version();
  app.set_version_flag("--version", p.name + (p.version.empty() ? "" : " " + p.version) + " (" +
                                        (p.version == own ? "" : "Troupe " + own + ", ") +
                                        "commit " + codec::release_commit() + ")");
  app.footer(
      "Each setting can also be an environment variable (--log-level as TROUPE_LOG_LEVEL) or a\n"
      "line in the --config file (log-level = \"info\"). Flags override the environment, which\n"
      "overrides the file. SIGTERM and SIGINT transfer leadership and stop the node. So does\n"
      "SIGHUP, unless there is a --log-file, which it reopens.\n"
      "Exit codes: 0 graceful shutdown, 2 invalid setting, 3 cannot start (port in use, data\n"
      "directory locked, not writable or of another format version), 4 cannot continue safely\n"
      "(a failed sync, or the other nodes know this node with different data).");
  app.get_formatter()->column_width(38);
  app.allow_extras();
}

/// --NODE_ID=1 as --node-id=1. An argument that names no setting is left unchanged.
std::string usual_flag(const program& p, const std::string& argument) {
  if (!argument.starts_with("--")) return argument;
  const auto end = std::min(argument.find('='), argument.size());
  const auto name = usual_spelling(std::string_view(argument).substr(2, end - 2));
  if (name != "config" && find_setting(p, name) == nullptr) return argument;
  return "--" + name + argument.substr(end);
}

/// The setting that "--name" or "--name=value" names; null for any other argument.
const setting* setting_of_flag(const program& p, std::string_view flag) {
  if (!flag.starts_with("--")) return nullptr;
  return find_setting(p, flag.substr(0, flag.find('=')).substr(2));
}

/// The arguments in reverse order, as CLI11 expects them. An empty shell variable leaves "--name="
/// or "--name". CLI11 would turn such a switch on, and take the next flag as a missing value.
std::vector<std::string> reversed_arguments(const program& p, int argc, const char* const* argv,
                                            std::vector<std::string>& warnings) {
  std::vector<std::string> arguments;
  bool precedes_flag = false;
  for (int i = argc - 1; i > 0; --i) {
    auto argument = usual_flag(p, argv[i]);
    const auto* const named = setting_of_flag(p, argument);
    const auto equals = argument.find('=');
    const bool is_empty = equals == argument.size() - 1;
    const bool has_no_value = named != nullptr && (is_empty || equals == std::string::npos);
    const bool is_switch = named != nullptr && *named->value_name == '\0';
    if (has_no_value && !is_switch && precedes_flag) arguments.emplace_back();
    if (is_switch && is_empty) {
      const std::string meant = named->more.waives_check ? "false" : "true";
      warnings.push_back(argument + " has an empty value, which counts as ");
      warnings.back() += meant;
      argument += meant;
    }
    precedes_flag = named != nullptr || argument.substr(0, equals) == "--config";
    arguments.push_back(std::move(argument));
  }
  return arguments;
}

/// CLI11 parses only the flags: it would let the file override the environment.
raft::expected<given_settings, early_exit> read_flags(const program& p, int argc,
                                                      const char* const* argv) {
  CLI::App app;
  describe(p, app);
  std::map<std::string, std::string> texts;
  for (const auto& s : p.settings) add_option(app, s, texts[s.name]);
  app.add_option("--config", texts["config"], "settings file")->option_text("FILE");
  given_settings flags;
  try {
    app.parse(reversed_arguments(p, argc, argv, flags.warnings));
  } catch (const CLI::CallForHelp&) {
    return raft::unexpected<early_exit>({app.help(), 0});
  } catch (const CLI::CallForVersion& asked) {
    return raft::unexpected<early_exit>({std::string(asked.what()) + "\n", 0});
  } catch (const CLI::Error& failed) {
    return refuse_setting(std::string(failed.what()) + "; see " + p.name + " --help");
  }
  if (const auto rest = app.remaining(); !rest.empty()) {
    const auto name = rest.front().substr(0, rest.front().find('='));
    return refuse_setting(name + ": unknown flag" + hint(p, name, "--"));
  }
  for (const auto& [name, text] : texts) {
    const auto flag = "--" + name;
    if (app.count(flag) > 0) flags.found[name] = {text, flag};
  }
  return flags;
}

// ---- environment -------------------------------------------------------------------------------

/// An environment file may have Windows line endings, and some readers keep the quotes.
std::string variable_text(std::string_view bytes, bool is_secret) {
  // A path may have any encoding, and the other values are checked by their settings.
  const auto text = codec::decode_variable(bytes).text;
  const bool is_quoted =
      text.size() > 1 && (text.front() == '"' || text.front() == '\'') && text.back() == text[0];
  return is_quoted && !is_secret ? text.substr(1, text.size() - 2) : text;
}

/// Warns of a variable that has no effect. `meant` is the name that it probably stands for.
void ignore_variable(given_settings& all, const std::string& meant, const std::string& warning) {
  const auto has_word = [words = '-' + meant](const char* start) {
    return words.find(std::string("-") + start) != std::string::npos;
  };
  if (has_word("tls") || has_word("ssl")) {
    all.tls_request = warning;
  } else if (has_word("auth")) {
    all.auth_request = warning;
  }
  all.warnings.push_back(warning);
}

void add_environment(const program& p, given_settings& all, const std::string& name) {
  const auto variable = variable_of(name);
  const char* text = std::getenv(variable.c_str());
  if (text == nullptr) return;
  // Container files define optional variables as empty, so this alone is not an error.
  if (*text == '\0') return ignore_variable(all, name, variable + " is empty and has no effect");
  const auto* const known = find_setting(p, name);
  const bool is_secret = known != nullptr && known->more.is_secret;
  all.found.try_emplace(name, given{variable_text(text, is_secret), variable});
}

/// Kubernetes sets variables for each service: one named troupe results in TROUPE_PORT.
bool is_of_kubernetes(std::string_view name, std::string_view text) {
  return name.find("_SERVICE_") != std::string_view::npos ||
         name.find("_PORT_") != std::string_view::npos ||
         text.find("://") != std::string_view::npos;
}

void note_strange_variables(const program& p, given_settings& all) {
  constexpr std::string_view prefix = "TROUPE_";
  // Used by troupectl and by the project's tests.
  constexpr std::array others{"TROUPE_CONFIG",     "TROUPE_ENDPOINTS", "TROUPE_TOKEN",
                              "TROUPE_TOKEN_FILE", "TROUPE_PASSWORD",  "TROUPE_PASSWORD_FILE",
                              "TROUPE_BUILD"};
  for (char** at = environ; at != nullptr && *at != nullptr; ++at) {
    const std::string_view entry = *at;
    const auto name = entry.substr(0, entry.find('='));
    std::string capitals(name.substr(0, prefix.size()));
    std::transform(capitals.begin(), capitals.end(), capitals.begin(),
                   [](unsigned char c) { return static_cast<char>(std::toupper(c)); });
    if (capitals != prefix || std::find(others.begin(), others.end(), name) != others.end()) {
      continue;
    }
    const auto usual = usual_spelling(name);
    if (find_setting(p, usual) != nullptr && variable_of(usual) == name) continue;
    const auto meant = nearest_name(usual, setting_names(p));
    if (meant.empty() && is_of_kubernetes(name, entry.substr(name.size()))) continue;
    auto text = std::string(name) + " is not a setting and has no effect";
    if (!meant.empty()) text += "; did you mean " + variable_of(meant) + "?";
    const auto value = entry.substr(std::min(name.size() + 1, entry.size()));
    if (const auto is_on = parse_switch(variable_text(value, false)); is_on && !*is_on) {
      all.warnings.push_back(std::move(text));
    } else {
      ignore_variable(all, meant.empty() ? usual : meant, text);
    }
  }
}

// ---- file --------------------------------------------------------------------------------------

raft::expected<std::string, std::string> bytes_of(const std::string& path) {
  std::error_code ignored;
  if (std::filesystem::is_directory(path, ignored)) {
    return raft::unexpected<std::string>("is a directory; give a file");
  }
  std::ifstream file(path, std::ios::binary);
  std::string bytes;
  std::array<char, 4'096> part{};
  while (file && bytes.size() <= file_bytes_max) {
    file.read(part.data(), part.size());
    bytes.append(part.data(), static_cast<std::size_t>(file.gcount()));
  }
  if (!file.is_open() || file.bad()) {
    return raft::unexpected<std::string>("cannot be read; give a readable file");
  }
  if (bytes.size() <= file_bytes_max) return bytes;
  return raft::unexpected<std::string>("is larger than 1 MiB; give a settings file");
}

raft::expected<given_settings, early_exit> read_file(const program& p, const given& config) {
  const auto refuse_file = [&config](const std::string& reason) {
    return refuse_setting(config.where + " is \"" + config.text + "\": " + reason);
  };
  const auto bytes = bytes_of(config.text);
  if (!bytes) return refuse_file(bytes.error());
  const auto [text, fault] = codec::decode_saved_text(*bytes);
  if (fault) return refuse_setting(config.text + ": " + codec::describe(*fault));
  const auto lines = read_lines(text);
  if (!lines) {
    return refuse_setting(config.text + ":" + std::to_string(lines.error().line) + ": " +
                          lines.error().reason);
  }
  given_settings all;
  std::string section;
  std::string previous;
  for (const auto& line : *lines) {
    if (line.name.starts_with('[')) {
      section = line.name.substr(1, line.name.find(']') - 1) + ".";
      if (section == "default.") section.clear();
      continue;
    }
    const auto where =
        section + line.name + " in " + config.text + ":" + std::to_string(line.number);
    const auto name = usual_spelling(line.name);
    if (!section.empty()) {
      return refuse_setting(where + ": unknown setting; write it above all [sections]");
    }
    if (find_setting(p, name) == nullptr) {
      return refuse_setting(where + ": unknown setting" + hint(p, name, ""));
    }
    const auto [before, is_first] = all.found.try_emplace(name, given{line.text, where});
    if (!is_first) {
      // A list may continue in the next line under the same name.
      if (name != "members" || previous != name) {
        return refuse_setting(where + ": is set twice; keep one");
      }
      before->second.text += "," + line.text;
    }
    previous = name;
  }
  return all;
}

}  // namespace

early_exit bad_setting(const std::string& reason) {
  std::string line;
  for (const char c : reason) {
    const bool prints = static_cast<unsigned char>(c) >= ' ' && c != '\x7F';
    line += prints ? c : '?';
  }
  return {line + "\n", exit_bad_setting};
}

raft::expected<given_settings, early_exit> read_given_settings(const program& p, int argc,
                                                               const char* const* argv) {
  auto all = read_flags(p, argc, argv);
  if (!all) return all;
  all->auth_request = p.auth_request;
  all->tls_request = p.tls_request;
  for (const auto& s : p.settings) add_environment(p, *all, s.name);
  add_environment(p, *all, "config");
  note_strange_variables(p, *all);
  const auto config = all->found.find("config");
  if (config == all->found.end()) return all;
  auto from_file = read_file(p, config->second);
  if (!from_file) return from_file;
  all->found.merge(from_file->found);
  std::ranges::move(from_file->warnings, std::back_inserter(all->warnings));
  return all;
}

}  // namespace troupe::apps
