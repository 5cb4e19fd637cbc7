#include "apps/ctl/local/advice.hpp"

#include <algorithm>
#include <set>

namespace troupe::apps::local {
namespace {

const node_status* subject_of(const nlohmann::json& finding, const cluster_status& nodes) {
  const auto found = std::ranges::find_if(nodes, [&](const node_status& node) {
    if (finding.at("kind") != "endpoint") return finding.at("node") == node.id;
    const auto evidence = cell(finding.at("evidence"));
    const auto port = node.endpoint.substr(node.endpoint.find(':')) + ':';
    return evidence.starts_with("127.0.0.1" + port) || evidence.starts_with("localhost" + port);
  });
  return found == nodes.end() ? nullptr : &*found;
}

bool follows_from_lost_node(const std::string& kind) {
  static const std::set<std::string> kinds{"endpoint",  "node_down",      "not_examined",
                                           "not_ready", "link",           "no_leader",
                                           "directory", "missing_replica"};
  return kinds.contains(kind);
}

}  // namespace

std::string command_line(const cluster_status& nodes, const std::string& words) {
  const auto& first = nodes.front().endpoint;
  if (first == address_of_port(default_http_port)) return "troupectl local " + words;
  return "troupectl local " + words + " --http-port " + first.substr(first.find(':') + 1);
}

void adapt_remedy(nlohmann::json& finding, const cluster_status& nodes) {
  const auto suggest = [&](const std::string& text, const std::string& words) {
    const auto line = command_line(nodes, words);
    finding["remedy"] = text + ": " + line;
    finding["commands"] = nlohmann::json::array({{{"command", line}, {"destructive", false}}});
  };
  const auto kind = cell(finding.at("kind"));
  const auto* node = subject_of(finding, nodes);
  if (kind == "endpoint" && node == nullptr) return;
  const auto id = node == nullptr ? "NODE" : std::to_string(node->id);
  if (node != nullptr && node->is_disturbed() &&
      (follows_from_lost_node(kind) || kind == "member")) {
    if (node->is_isolated) return suggest("it is isolated", "heal");
    if (node->state == process_state::paused) return suggest("it is paused", "resume " + id);
    if (node->state == process_state::killed) return suggest("it was killed", "restart " + id);
    return suggest("it has exited; read " + node->log + ", and then", "restart " + id);
  }
  if (follows_from_lost_node(kind) && std::ranges::any_of(nodes, &node_status::is_disturbed)) {
    return suggest("bring back the nodes that are down, paused or isolated", "heal");
  }
  if (kind == "endpoint") return suggest("read " + node->log + ", and then", "restart " + id);
  if (kind == "descriptors" || kind == "connections") {
    finding["remedy"] = std::string("start the local cluster with a higher ulimit -n") +
                        (kind == "connections" ? " and TROUPE_HTTP_CONNECTIONS_MAX" : "");
    return;
  }
  // `systemctl stop` stays: it is for a process that does not belong to the cluster.
  const auto remedy = cell(finding.at("remedy"));
  const auto reason = remedy.substr(0, remedy.rfind(':'));
  if (remedy.ends_with(": systemctl restart troupe")) suggest(reason, "restart " + id);
  if (remedy.ends_with(": systemctl start troupe")) suggest(reason, "heal");
}

}  // namespace troupe::apps::local
