// troupectl import nacos: from a running server, or from an archive that its console exported.
#include <algorithm>
#include <iostream>

#include "actors/tls/context.hpp"
#include "apps/ctl/commands.hpp"
#include "apps/ctl/endpoints.hpp"
#include "apps/ctl/import/importer.hpp"
#include "apps/ctl/input_file.hpp"
#include "apps/ctl/nacos_module.hpp"
#include "apps/ctl/nacos_requests.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/table.hpp"
#include "apps/ctl/terminal.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

/// Per category; --output json lists all.
constexpr std::size_t findings_shown_max = 20;

struct import_arguments {
  std::string from;
  std::string user;
  std::string authority;
  importing::import_options options;
};

raft::unexpected<failure> wrong_import(std::string why) {
  return raft::unexpected<failure>({exit_usage, std::move(why)});
}

// ---- a running server --------------------------------------------------------------------------

/// Extracts the context path from a URL's path, which may be that of the Nacos console.
std::string context_path(std::string path) {
  path.resize(std::min({path.size(), path.find_first_of("?#"), path.find("/index.html")}));
  while (path.ends_with('/')) path.pop_back();
  if (path == "/.") return {};
  return path.empty() ? "/nacos" : path;
}

raft::expected<importing::source, failure> old_server(const session& s,
                                                      const import_arguments& arguments) {
  const auto& url = arguments.from;
  const auto scheme = url.find("://");
  const auto path =
      std::min(url.size(), url.find('/', scheme == std::string::npos ? 0 : scheme + 3));
  auto origin = url.substr(0, path);
  if (origin.find('@') != std::string::npos) {
    return wrong_import(
        "--from: pass the user with --from-user and the password in NACOS_PASSWORD");
  }
  const bool has_tls = CLI::ignore_case(origin).starts_with("https://");
  if (origin.rfind(':') == scheme || origin.ends_with(']')) origin += has_tls ? ":443" : ":80";
  const auto endpoints = read_endpoints(origin);
  if (!endpoints) return wrong_import("--from: " + endpoints.error());
  actors::tls_ptr tls;
  if (has_tls) {
    const auto loaded = actors::tls_context::load({arguments.authority});
    if (!loaded) return wrong_import("--from-authority: " + loaded.error().message);
    tls = *loaded;
  }
  importing::source from{
      {*endpoints, s.client.timeout(), {}, tls}, context_path(url.substr(path)), arguments.user};
  if (from.user.empty()) return from;
  const auto password = read_password(from.user + " in Nacos", "NACOS_PASSWORD");
  if (!password) {
    return wrong_import("no password: set NACOS_PASSWORD, or pass it on the first line of stdin");
  }
  from.password = *password;
  return from;
}

json import_report(importing::import_result result) {
  json out{{"counts", json::array()}, {"findings", json::array()}};
  for (const auto& written : result.written) result.after.counts.try_emplace(written.first);
  for (const auto& [what, counts] : result.after.counts) {
    json row{{"kind", name_of(what)}, {"written", result.written[what]}};
    for (std::size_t v = 0; v < counts.size(); ++v) {
      row[importing::result_names.at(v)] = counts.at(v);
    }
    out["counts"].push_back(std::move(row));
  }
  const auto add = [&out](const char* state, const importing::item& which, const std::string& why) {
    out["findings"].push_back(
        {{"state", state}, {"kind", name_of(which.what)}, {"name", path_of(which)}, {"why", why}});
  };
  for (const auto& d : result.after.differences) {
    add(importing::result_names.at(static_cast<std::size_t>(d.found)), d.which, d.why);
  }
  for (const auto& [which, why] : result.after.notes) add("note", which, why);
  return out;
}

void print_import(const json& response) {
  table lines({"KIND", "WRITTEN", "SAME", "MISSING", "DIFFERENT", "EXTRA"});
  for (const auto& row : response.at("counts")) {
    lines.add({cell(row.at("kind")), cell(row.at("written")), cell(row.at("same")),
               cell(row.at("missing")), cell(row.at("different")), cell(row.at("extra"))});
  }
  lines.print(std::cout);
  std::map<std::string, std::size_t> shown;
  for (const auto& finding : response.at("findings")) {
    const auto sort = cell(finding.at("state")) + ": " + cell(finding.at("kind"));
    const auto count = ++shown[sort];
    if (count == findings_shown_max + 1) std::cout << sort << " … --output json lists all\n";
    if (count > findings_shown_max) continue;
    const auto why = printable(cell(finding.at("why")));
    std::cout << sort << ' ' << printable(cell(finding.at("name"))) << (why.empty() ? "" : ": ")
              << why << '\n';
  }
}

outcome import_server(session& s, const import_arguments& arguments) {
  const auto from = old_server(s, arguments);
  if (!from) return raft::unexpected<failure>(from.error());
  const auto& options = arguments.options;
  // If the two addresses were swapped, Nacos would accept most of the writes.
  if (const auto node = s.client.send({"GET", "/admin/v1/node", {}, {}}); !node) {
    return raft::unexpected<failure>(
        {node.error().exit_code,
         "an import needs Troupe at --endpoints and an administrator's token: " +
             printable(node.error().message, 200)});
  }
  if (auto present = require_nacos(s); !present) return present;
  const auto result = importing::import_from(*from, s.client, options);
  if (!result) return raft::unexpected<failure>(result.error());
  const auto& all = result->after.differences;
  const auto left = std::count_if(all.begin(), all.end(), [&options](const auto& d) {
    return options.prunes || d.found != importing::comparison_result::extra;
  });
  if (s.output == output_format::json) {
    std::cout << import_report(*result) << '\n';
  } else {
    print_import(import_report(*result));
    if (left == 0) {
      std::cout << "Nothing is missing" << (result->after.notes.empty() ? "" : ", except as noted")
                << ".\n";
    }
  }
  if (left == 0) return {};
  return raft::unexpected<failure>(
      {exit_refused, "differences between Nacos and Troupe: " + std::to_string(left)});
}

// ---- an archive --------------------------------------------------------------------------------

outcome report_archive(const session& s, const json& response) {
  auto text = cell(response.at("succCount")) + " written";
  if (response.at("skipCount") != 0) {
    text += ", " + cell(response.at("skipCount")) +
            " already existed and were skipped; --overwrite replaces them";
  }
  const auto failed = response.value("failData", json::array());
  const auto unknown = response.value("unrecognizedData", json::array());
  for (const auto& each : failed) {
    text += "\nrefused: " + printable(cell(each.at("group")) + '/' + cell(each.at("dataId")) +
                                      ": " + importing::text_at(each, "reason"));
  }
  for (const auto& each : unknown) text += "\nleft out: " + printable(cell(each.at("itemName")));
  (void)report(s, response, text);
  if (failed.empty() && unknown.empty()) return {};
  return raft::unexpected<failure>({exit_refused, "not all of the archive was imported"});
}

outcome import_archive(session& s, const import_arguments& arguments) {
  const auto& options = arguments.options;
  if (options.checks_only || options.prunes || !options.parts.empty()) {
    return wrong_import("--check, --prune and --only need a running Nacos, not an archive");
  }
  if (options.namespaces.size() > 1) {
    return wrong_import("an archive can be imported into only one --namespace");
  }
  auto archive = read_raw_input(arguments.from);
  if (!archive) return raft::unexpected<failure>(archive.error());
  const auto query =
      query_of({{"import", "true"},
                {"namespace", options.namespaces.empty() ? "" : *options.namespaces.begin()},
                {"policy", options.overwrites ? "OVERWRITE" : "SKIP"}});
  const auto answer = send_to_nacos(s, {"POST",
                                        "/nacos/v1/cs/configs" + query,
                                        std::move(*archive),
                                        {{"Content-Type", "application/zip"}}});
  if (!answer) return raft::unexpected<failure>(answer.error());
  return report_archive(s, answer->at("data"));
}

outcome import_nacos(session& s, const import_arguments& arguments) {
  const auto& from = arguments.from;
  const bool is_file =
      from.find(':') == std::string::npos || CLI::ignore_case(from).ends_with(".zip");
  return is_file ? import_archive(s, arguments) : import_server(s, arguments);
}

}  // namespace

void add_import_command(CLI::App& app, command& selected) {
  auto* family = app.add_subcommand("import", "import data from another server");
  family->require_subcommand(1);
  const auto [nacos, given] =
      add_command(*family, "nacos", "copy the differences from Nacos, then verify; safe to repeat",
                  selected, import_nacos);
  auto& options = given->options;
  nacos->add_option("--from", given->from, "http://host:8848, or a zip file of configurations")
      ->required();
  nacos->add_option("--from-user", given->user,
                    "Nacos administrator; the password is read from NACOS_PASSWORD or a prompt");
  nacos
      ->add_option("--namespace", options.namespaces,
                   "only these namespace ids (default all; for a zip file public)")
      ->delimiter(',');
  nacos->add_option("--only", options.parts, "only these parts (default all)")
      ->delimiter(',')
      ->transform(CLI::IsMember({"configs", "services", "users"}, CLI::ignore_case));
  nacos->add_option("--from-authority", given->authority,
                    "CA file for https:// (default: the system's CAs)");
  nacos->add_flag("--check", options.checks_only, "compare only; write nothing");
  nacos->add_flag("--prune", options.prunes, "delete items from Troupe that are not in Nacos");
  nacos->add_flag("--overwrite", options.overwrites,
                  "also replace what was changed or deleted in Troupe");
  nacos->add_option("--jobs", options.jobs, "concurrent requests (default 8)")
      ->check(CLI::Range(1, 64));
}

}  // namespace troupe::apps
