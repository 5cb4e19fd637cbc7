// troupectl watch: prints each change of a key, a configuration or a service.
#include <ctime>
#include <iostream>
#include <thread>

#include "apps/ctl/commands.hpp"
#include "apps/ctl/nacos_module.hpp"
#include "apps/ctl/nacos_requests.hpp"
#include "apps/ctl/outage.hpp"
#include "apps/ctl/shown_text.hpp"
#include "http/dialect/nacos_texts.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

constexpr std::size_t value_columns_max = 100;
constexpr std::size_t instances_of_a_page = 10'000;

struct watch_arguments {
  std::string what;
  std::string group_name = "DEFAULT_GROUP";
  std::string name_space = "public";
  double interval_s = 1;
  std::uint64_t changes = 0;  ///< 0: unlimited
  bool is_local = false;
};

/// The current state; null if the item does not exist.
using state_or_failure = raft::expected<json, failure>;
using state_reader = state_or_failure (*)(session&, const watch_arguments&);
/// Describes a change as lines of text.
using change_describer = std::vector<std::string> (*)(const json& before, const json& now);

std::string time_now() {
  const std::time_t now = std::time(nullptr);
  std::tm local{};
  localtime_r(&now, &local);
  std::string text(32, '\0');
  text.resize(std::strftime(text.data(), text.size(), "%Y-%m-%d %H:%M:%S%z", &local));
  return text;
}

/// A missing item is not an error: it may be created later.
state_or_failure null_if_absent(const failure& failed) {
  const bool is_absent = failed.code == "not_found" ||
                         failed.message.find(http::missing_item_mark) != std::string::npos ||
                         failed.message.find(http::missing_service_mark) != std::string::npos;
  if (is_absent) return json(nullptr);
  return raft::unexpected<failure>(failed);
}

state_or_failure read_key(session& s, const watch_arguments& arguments) {
  const auto answer =
      s.client.send({"GET", "/kv/v1/" + http::percent_encode(arguments.what), {}, {}});
  if (!answer) return null_if_absent(answer.error());
  return json{{"version", answer->etag}, {"value", http::base64_encode(answer->body)}};
}

std::vector<std::string> describe_key(const json&, const json& now) {
  if (now.is_null()) return {"absent"};
  const auto value = http::base64_decode(now.at("value").get<std::string>()).value_or("");
  return {"version " + cell(now.at("version")) + ": " + printable(value, value_columns_max)};
}

state_or_failure read_config(session& s, const watch_arguments& arguments) {
  const auto query = query_of({{"dataId", arguments.what},
                               {"group", arguments.group_name},
                               {"tenant", arguments.name_space}});
  const auto answer = s.client.send(nacos_read("/nacos/v1/cs/configs" + query, arguments.is_local));
  if (!answer) return null_if_absent(explain_nacos_failure(s, answer.error()));
  return json{{"md5", header_of(*answer, "Content-MD5")}, {"content", answer->body}};
}

std::vector<std::string> describe_config(const json&, const json& now) {
  if (now.is_null()) return {"absent"};
  const auto bytes = now.at("content").get<std::string>().size();
  return {"md5 " + cell(now.at("md5")) + ", " + std::to_string(bytes) + " bytes"};
}

state_or_failure read_service(session& s, const watch_arguments& arguments) {
  auto instances = json::object();
  for (std::size_t number = 1;; ++number) {
    const auto query = query_of({{"serviceName", arguments.what},
                                 {"groupName", arguments.group_name},
                                 {"namespaceId", arguments.name_space},
                                 {"pageNo", std::to_string(number)},
                                 {"pageSize", std::to_string(instances_of_a_page)}});
    const auto page =
        send_to_nacos(s, nacos_read("/nacos/v2/ns/catalog/instances" + query, arguments.is_local));
    if (!page) return null_if_absent(explain_nacos_failure(s, page.error()));
    const auto& found = page->at("data");
    for (const auto& instance : found.at("instances")) {
      const auto address = cell(instance.at("ip")) + ":" + cell(instance.at("port"));
      const bool is_healthy = instance.at("healthy").get<bool>();
      const bool is_enabled = instance.at("enabled").get<bool>();
      instances[address] = std::string(is_healthy ? "healthy" : "unhealthy") +
                           (is_enabled ? "" : ", disabled") + ", weight " +
                           cell(instance.at("weight"));
    }
    if (number * instances_of_a_page >= found.at("count").get<std::size_t>()) return instances;
  }
}

std::vector<std::string> describe_service(const json& before, const json& now) {
  if (now.is_null()) return {"absent"};
  std::vector<std::string> lines;
  const auto known = before.is_object() ? before : json::object();
  for (const auto& [address, state] : now.items()) {
    if (known.contains(address) && known.at(address) == state) continue;
    lines.push_back((known.contains(address) ? "~ " : "+ ") + address + " " + cell(state));
  }
  for (const auto& [address, state] : known.items()) {
    if (!now.contains(address)) lines.push_back("- " + address);
  }
  if (lines.empty()) lines.emplace_back("no instances");
  return lines;
}

void print_change(const session& s, const json& before, const json& now, change_describer how) {
  const auto time = time_now();
  if (s.output == output_format::json) {
    std::cout << json{{"time", time}, {"now", now}} << std::endl;
    return;
  }
  for (const auto& line : how(before, now)) std::cout << time << "  " << line << '\n';
  std::cout << std::flush;
}

outcome watch(session& s, const watch_arguments& arguments, state_reader at, change_describer how) {
  json before;
  bool is_first = true;
  outage nodes_down;
  for (std::uint64_t printed = 0; std::cout.good();) {
    const auto now = at(s, arguments);
    if (!now && !nodes_down.should_retry(now.error())) {
      return raft::unexpected<failure>(now.error());
    }
    if (now) nodes_down.end();
    if (now && (std::exchange(is_first, false) || *now != before)) {
      print_change(s, before, *now, how);
      before = *now;
      if (++printed == arguments.changes) break;
    }
    std::this_thread::sleep_for(std::chrono::duration<double>(arguments.interval_s));
  }
  return {};
}

outcome watch_key(session& s, const watch_arguments& arguments) {
  return watch(s, arguments, read_key, describe_key);
}

outcome watch_config(session& s, const watch_arguments& arguments) {
  return watch(s, arguments, read_config, describe_config);
}

outcome watch_service(session& s, const watch_arguments& arguments) {
  return watch(s, arguments, read_service, describe_service);
}

void add_pace(CLI::App& app, watch_arguments& arguments) {
  app.add_option("--interval", arguments.interval_s, "seconds between polls (default 1)")
      ->check(CLI::Range(0.1, 3600.0));
  app.add_option("--changes", arguments.changes,
                 "exit after this many changes, counting the initial state (default: never)");
}

void add_place(CLI::App& app, watch_arguments& arguments) {
  app.add_option("--group-name", arguments.group_name, "Nacos group (default DEFAULT_GROUP)");
  app.add_option("--namespace", arguments.name_space, "namespace id (default public)");
}

}  // namespace

void add_watch_commands(CLI::App& app, command& selected) {
  auto* parent = app.add_subcommand("watch", "print changes as they happen, until Ctrl-C");
  parent->require_subcommand(1);
  const auto [key, of_key] =
      add_command(*parent, "key", "watch a key in the key-value store", selected, watch_key);
  key->add_option("key", of_key->what, "the key")->required();
  add_pace(*key, *of_key);
  const auto [config, of_config] =
      add_command(*parent, "config", "watch a Nacos configuration", selected, watch_config);
  config->add_option("data-id", of_config->what, "data ID")->required();
  add_place(*config, *of_config);
  add_pace(*config, *of_config);
  add_local_flag(*config, of_config->is_local);
  const auto [service, of_service] = add_command(
      *parent, "service", "watch the instances of a Nacos service", selected, watch_service);
  service->add_option("name", of_service->what, "name of the service")->required();
  add_place(*service, *of_service);
  add_pace(*service, *of_service);
  add_local_flag(*service, of_service->is_local);
}

}  // namespace troupe::apps
