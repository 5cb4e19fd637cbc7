#include "apps/ctl/local/cluster_layout.hpp"

#include <cerrno>
#include <cstdio>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <utility>

#include "cluster/health/shell_word.hpp"
#include "codec/saved_text.hpp"

namespace troupe::apps::local {
namespace {

std::string nodes_file(const cluster_layout& layout) {
  return layout.directory + "/local-nodes";
}

std::string program_file(const cluster_layout& layout) {
  return layout.directory + "/local-program";
}

bool path_exists(const std::string& path) {
  std::error_code unknown;
  return std::filesystem::exists(path, unknown);
}

/// Nothing if there is no such file, and empty if it cannot be read.
std::optional<std::string> read_option(const std::string& file) {
  if (!path_exists(file)) return std::nullopt;
  std::string value;
  std::ifstream stored(file);
  std::getline(stored, value, '\0');
  // An error asks the user to edit such a file, and editors add blanks and a byte order mark.
  if (auto saved = codec::decode_saved_text(value); !saved.fault) value = std::move(saved.text);
  constexpr const char* blanks = " \t\r\n";
  value.erase(value.find_last_not_of(blanks) + 1);
  value.erase(0, value.find_first_not_of(blanks));
  return value;
}

outcome write_option(const std::string& file, const std::string& value) {
  if (read_option(file) == value) return {};
  const auto draft = file + ".new";
  std::ofstream stored(draft);
  stored << value << '\n';
  stored.close();
  if (stored && std::rename(draft.c_str(), file.c_str()) == 0) return {};
  return rejected("cannot write " + file + ": " + std::strerror(errno));
}

bool has_node_data(const cluster_layout& layout) {
  for (int id = 1; id <= node_count_max; ++id) {
    if (path_exists(layout.directory + "/node-" + std::to_string(id) + "/identity")) return true;
  }
  return false;
}

outcome choose_node_count(cluster_layout& layout, std::optional<int> given) {
  if (!has_node_data(layout)) {
    layout.node_count = given.value_or(default_node_count);
    return {};
  }
  const auto file = nodes_file(layout);
  const auto stored = read_option(file).value_or(std::to_string(default_node_count));
  layout.node_count = stored.size() == 1 ? stored[0] - '0' : 0;
  if (layout.node_count < 1 || layout.node_count > node_count_max) {
    return rejected(file + " has no number from 1 to " + std::to_string(node_count_max) +
                    "; write the cluster's --nodes into it");
  }
  if (!given || *given == layout.node_count) return {};
  return rejected(layout.directory + " was created with --nodes " + stored + ", not " +
                  std::to_string(*given) +
                  "; omit --nodes, or start a new cluster with another --data-dir");
}

/// Keeps a link as the last component, so that the cluster follows it to a later build.
std::string absolute_program(const std::string& path) {
  std::error_code failed;
  const auto whole = std::filesystem::absolute(path, failed);
  const auto folder = std::filesystem::canonical(whole.parent_path(), failed);
  return failed ? whole : folder / whole.filename();
}

outcome choose_program(cluster_layout& layout, const std::optional<std::string>& given) {
  const char* const variable = std::getenv("TROUPED");
  std::error_code unknown;
  if (given) {
    layout.program = absolute_program(*given);
    layout.source = program_source::option;
  } else if (variable != nullptr && *variable != '\0') {
    layout.program = variable;
    layout.source = program_source::variable;
  } else {  // If our own path is unknown, the PATH is searched.
    layout.program =
        std::filesystem::read_symlink("/proc/self/exe", unknown).replace_filename("trouped");
  }

  const auto file = program_file(layout);
  const auto stored = read_option(file);
  if (!stored) return {};
  const auto remembered = layout.directory + " remembers --program " + health::shell_word(*stored);
  if (!path_exists(*stored)) {
    if (given) return {};
    return rejected(remembered + ", which is missing; build it, or give its new path to --program");
  }
  if (layout.source != program_source::bundled &&
      !std::filesystem::equivalent(layout.program, *stored, unknown)) {
    return rejected(remembered + ", but " + (given ? "this call" : "TROUPED") + " names " +
                    health::shell_word(layout.program) + "; " +
                    (given ? "omit --program" : "unset TROUPED") +
                    ", choose another --data-dir, or delete " + file +
                    " to run the other program on this data");
  }
  if (!given) layout.program = *stored;
  layout.source = program_source::option;
  return {};
}

}  // namespace

outcome complete_layout(cluster_layout& layout, const remembered_options& given) {
  if (auto chosen = choose_node_count(layout, given.nodes); !chosen) return chosen;
  return choose_program(layout, given.program);
}

outcome remember_node_count(const cluster_layout& layout) {
  return write_option(nodes_file(layout), std::to_string(layout.node_count));
}

outcome remember_program(const cluster_layout& layout) {
  if (layout.source != program_source::option) return {};
  return write_option(program_file(layout), layout.program);
}

}  // namespace troupe::apps::local
