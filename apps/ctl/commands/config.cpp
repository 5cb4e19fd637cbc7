// troupectl config: Nacos configurations and their history.
#include <algorithm>
#include <iostream>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/input_file.hpp"
#include "apps/ctl/nacos_requests.hpp"
#include "apps/ctl/table.hpp"
#include "apps/ctl/terminal.hpp"
#include "codec/bounded_json.hpp"
#include "http/dialect/nacos_texts.hpp"
#include "http/dialect/request_guarantees.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

constexpr const char* configs_path = "/nacos/v1/cs/configs";
constexpr const char* history_path = "/nacos/v1/cs/history";

struct config_arguments {
  std::string data_id;
  std::string config_group = "DEFAULT_GROUP";
  std::string name_space = "public";
  std::string file = "-";
  std::string type;      ///< empty: unchanged
  std::string if_match;  ///< empty: unconditional
  std::string prefix;
  std::string change;  ///< an ID from the history; empty: all
  bool is_local = false;
};

parameters key_of(const config_arguments& arguments) {
  return {{"dataId", arguments.data_id},
          {"group", arguments.config_group},
          {"tenant", arguments.name_space}};
}

outcome config_get(session& s, const config_arguments& arguments) {
  const auto answer =
      s.client.send(nacos_read(configs_path + query_of(key_of(arguments)), arguments.is_local));
  if (!answer) return raft::unexpected<failure>(answer.error());
  if (s.output == output_format::json) {
    std::cout << json{{"dataId", arguments.data_id},
                      {"group", arguments.config_group},
                      {"namespace", arguments.name_space},
                      {"type", header_of(*answer, "Config-Type")},
                      {"md5", header_of(*answer, "Content-MD5")},
                      {"content", answer->body}}
              << '\n';
  } else {
    print_value(answer->body);
  }
  return {};
}

/// Derives the type from the file extension, so that "app.yaml" needs no --type.
std::string type_of(const std::string& name) {
  const auto dot = name.rfind('.');
  auto ending = dot == std::string::npos ? std::string() : CLI::ignore_case(name.substr(dot + 1));
  if (ending == "yml") return "yaml";
  for (const auto* known : {"properties", "xml", "json", "html", "yaml", "toml"}) {
    if (ending == known) return ending;
  }
  return {};
}

outcome config_put(session& s, const config_arguments& arguments) {
  const auto content = read_input(arguments.file);
  if (!content) return raft::unexpected<failure>(content.error());
  auto all = key_of(arguments);
  // Line endings, including a final one, are part of the content.
  all.emplace_back("content", *content);
  const auto type = arguments.type.empty() ? type_of(arguments.data_id) : arguments.type;
  if (!type.empty()) all.emplace_back("type", type);
  auto request = form("POST", configs_path, all);
  if (!arguments.if_match.empty()) {
    request.headers.emplace_back(http::if_match_header, arguments.if_match);
    // During an upgrade, a node of 0.6.0 reads only this one.
    request.headers.emplace_back("casMd5", arguments.if_match);
  }
  const auto done = send_to_nacos(s, request);
  if (done) return report(s, {{"published", true}}, "published");
  auto failed = done.error();
  // Nacos reports this with a status that would otherwise mean "outcome unknown".
  if (failed.message.find(http::digest_differs_mark) != std::string::npos) {
    failed = {exit_refused,
              "the configuration does not exist or does not match --if-match; check it with "
              "\"troupectl config get\""};
  }
  return raft::unexpected<failure>(failed);
}

outcome config_delete(session& s, const config_arguments& arguments) {
  const auto done =
      send_to_nacos(s, {"DELETE", configs_path + query_of(key_of(arguments)), {}, {}});
  if (!done) return raft::unexpected<failure>(done.error());
  return report(s, {{"deleted", true}}, "deleted");
}

outcome config_list(session& s, const config_arguments& arguments) {
  const auto path = std::string(history_path) + "/configs";
  const auto query = query_of({{"tenant", arguments.name_space}});
  const auto found = send_for_json(s, nacos_read(path + query, arguments.is_local));
  if (!found) return raft::unexpected<failure>(found.error());
  auto shown = json::array();
  table lines({"GROUP", "DATA ID", "TYPE", "APPLICATION"});
  for (const auto& each : *found) {
    const auto config_group = cell(each.at("group"));
    const bool is_wanted =
        cell(each.at("dataId")).starts_with(arguments.prefix) &&
        (arguments.config_group.empty() || arguments.config_group == config_group);
    if (!is_wanted) continue;
    shown.push_back({{"group", each.at("group")},
                     {"dataId", each.at("dataId")},
                     {"type", each.at("type")},
                     {"appName", each.at("appName")}});
    lines.add(
        {config_group, cell(each.at("dataId")), cell(each.at("type")), cell(each.at("appName"))});
  }
  if (s.output == output_format::json) {
    std::cout << json{{"configurations", shown}} << '\n';
  } else {
    lines.print(std::cout);
  }
  return {};
}

/// Expands the one-letter operation type of a history row.
std::string change_of(const json& operation) {
  const auto letter = cell(operation).substr(0, 1);
  if (letter == "I") return "created";
  if (letter == "U") return "changed";
  return letter == "D" ? "deleted" : letter;
}

outcome show_change(session& s, const config_arguments& arguments) {
  auto all = key_of(arguments);
  all.emplace_back("nid", arguments.change);
  const auto answer = s.client.send(nacos_read(history_path + query_of(all), arguments.is_local));
  if (!answer) return raft::unexpected<failure>(answer.error());
  const auto found = read_json<json>(answer->body).value;
  if (!found.is_object()) {
    return raft::unexpected<failure>({exit_refused, "the history of " + arguments.data_id +
                                                        " has no change " + arguments.change});
  }
  if (s.output == output_format::json) {
    std::cout << found << '\n';
  } else {
    print_value(found.at("content").get<std::string>());
  }
  return {};
}

outcome config_history(session& s, const config_arguments& arguments) {
  if (!arguments.change.empty()) return show_change(s, arguments);
  auto all = key_of(arguments);
  all.emplace_back("search", "accurate");
  auto shown = json::array();
  table lines({"CHANGE", "TIME", "WHAT", "BY", "FROM"});
  auto done = each_item(s, history_path, all, arguments.is_local, [&](const json& row) {
    if (s.output == output_format::json) {
      shown.push_back(row);
    } else {
      lines.add({cell(row.at("id")), cell(row.at("lastModifiedTime")), change_of(row.at("opType")),
                 cell(row.at("srcUser")), cell(row.at("srcIp"))});
    }
    return std::cout.good();
  });
  if (!done.has_value()) return done;
  if (s.output == output_format::json) {
    std::cout << json{{"changes", shown}} << '\n';
  } else {
    lines.print(std::cout);
  }
  return {};
}

void add_key(CLI::App& app, config_arguments& arguments) {
  app.add_option("data-id", arguments.data_id, "data ID, such as app.yaml")->required();
  app.add_option("--group-name", arguments.config_group,
                 "configuration group (default DEFAULT_GROUP)");
  app.add_option("--namespace", arguments.name_space, "namespace id (default public)");
}

std::string check_digest(const std::string& text) {
  constexpr std::size_t digits = 32;
  const bool is_one =
      text.size() == digits && text.find_first_not_of("0123456789abcdef") == std::string::npos;
  return is_one ? "" : "must be an MD5 of 32 lowercase hexadecimal digits, as printed by md5sum";
}

void add_config_put(CLI::App& config, command& selected) {
  const auto [put, given] = add_command(
      config, "put", "publish a configuration from a file or stdin", selected, config_put);
  add_key(*put, *given);
  put->add_option("file", given->file, "the file; - reads stdin (default -)");
  put->add_option("--type", given->type, "content type (default: from the extension, or unchanged)")
      ->transform(CLI::IsMember({"text", "properties", "xml", "json", "html", "yaml", "toml"},
                                CLI::ignore_case));
  put->add_option("--if-match", given->if_match, "only if the current content has this MD5")
      ->check(check_digest);
  put->footer("The content must be UTF-8. Its line endings are kept.");
}

}  // namespace

void add_config_commands(CLI::App& app, command& selected) {
  auto* config = app.add_subcommand("config", "manage Nacos configurations");
  config->require_subcommand(1);
  const auto [get, read] =
      add_command(*config, "get", "print a configuration's content", selected, config_get);
  add_key(*get, *read);
  add_local_flag(*get, read->is_local);
  add_config_put(*config, selected);

  const auto [list, listed] =
      add_command(*config, "list", "list the configurations in a namespace", selected, config_list);
  listed->config_group.clear();
  list->add_option("--prefix", listed->prefix, "only data IDs with this prefix");
  list->add_option("--group-name", listed->config_group, "only this group");
  list->add_option("--namespace", listed->name_space, "namespace id (default public)");
  add_local_flag(*list, listed->is_local);

  const auto [remove, removed] =
      add_command(*config, "delete", "delete a configuration", selected, config_delete);
  add_key(*remove, *removed);

  const auto [history, past] =
      add_command(*config, "history", "list changes, newest first", selected, config_history);
  add_key(*history, *past);
  history->add_option("--show", past->change, "print the content before this CHANGE instead");
  add_local_flag(*history, past->is_local);
}

}  // namespace troupe::apps
