// troupectl doctor: prints the findings of the health verdict with their remedies.
#include <algorithm>

#include "actors/links/name_lookup.hpp"
#include "apps/ctl/commands.hpp"
#include "apps/ctl/doctor/verdicts.hpp"
#include "apps/ctl/local/advice.hpp"
#include "apps/ctl/shown_text.hpp"
#include "apps/ctl/terminal.hpp"
#include "codec/address.hpp"
#include "http/health/verdict_json.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

/// Only of nodes that are not up: the cluster's host names need not resolve outside it.
json unresolved_names(const json& nodes) {
  health::survey seen;
  for (const auto& node : nodes) {
    const auto at = codec::split_address(cell(node.at("address")));
    if (!at || node.at("state") == "up") continue;
    const auto host = actors::look_up(at->host);
    if (host.found.empty()) seen.unresolved[at->host] = host.why;
  }
  return http::describe_verdict<json>(health::diagnose(seen)).at("findings");
}

/// Empty unless the endpoints are those of a local cluster.
local::cluster_status launched_nodes(const session& s) {
  const auto launcher = local::find_launcher(s.client.endpoints());
  if (!launcher) return {};
  const auto nodes = local::send_command(*launcher, "status");
  return nodes ? *nodes : local::cluster_status();
}

outcome run_doctor(session& s) {
  auto verdict = health_verdict(s);
  const auto launched = launched_nodes(s);
  if (!verdict) {
    auto failed = verdict.error();
    if (std::ranges::any_of(launched, &local::node_status::is_disturbed)) {
      failed.message += "; to bring the nodes back: " + local::command_line(launched, "heal");
    }
    return raft::unexpected(std::move(failed));
  }
  const auto& nodes = verdict->at("nodes");
  auto& all = verdict->at("findings");
  for (const auto& found : unresolved_names(nodes)) all.push_back(found);
  auto faults = json::array();
  auto notices = json::array();
  std::string text;
  for (auto& found : all) {
    if (!launched.empty()) local::adapt_remedy(found, launched);
    const bool is_notice = found.at("notice") == true;
    (is_notice ? notices : faults).emplace_back(found)["fault"] = found.at("evidence");
    const auto topic = printable(cell(found.at("topic")));
    text.append(is_notice ? "notice: " + topic : painted(topic, tone::bad)).append(": ");
    text.append(printable(cell(found.at("evidence")))).append("\n    ");
    text.append(printable(cell(found.at("remedy")))).append("\n");
  }
  const auto examined = std::count_if(nodes.begin(), nodes.end(),
                                      [](const json& node) { return node.at("reported") == true; });
  text += "nodes examined: " + std::to_string(examined) +
          ", faults found: " + std::to_string(faults.size());
  static_cast<void>(
      report(s, {{"examined", examined}, {"findings", faults}, {"notices", notices}}, text));
  if (faults.empty()) return {};
  return raft::unexpected<failure>({exit_refused, "the cluster needs attention"});
}

}  // namespace

void add_doctor_command(CLI::App& app, command& selected) {
  app.add_subcommand("doctor", "check for common problems and suggest fixes")
      ->footer(
          "Changes nothing, and needs one endpoint and no quorum. It asks the nodes that\n"
          "the endpoint cannot reach at their own HTTP addresses. Exits with 1 unless all\n"
          "findings are notices. JSON output has \"findings\" and \"notices\".")
      ->callback([&selected] { selected = run_doctor; });
}

}  // namespace troupe::apps
