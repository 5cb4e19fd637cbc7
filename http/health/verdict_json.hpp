// verdict_json: verdicts as the JSON of docs/specification/administration.md. troupectl gives the
// verdicts that it computes itself the same form. Independent of requests.
#pragma once

#include <string>

#include "cluster/health/verdict.hpp"

namespace troupe::http {

template <class Json>
Json describe_verdict(const health::verdict& verdict) {
  const auto text = [](const std::string& value) { return value.empty() ? Json() : Json(value); };
  auto findings = Json::array();
  for (const auto& found : verdict.findings) {
    auto commands = Json::array();
    for (const auto& each : found.remedy.commands) {
      commands.push_back({{"command", each.line}, {"destructive", each.is_destructive}});
    }
    findings.push_back({{"kind", found.kind.name},
                        {"severity", name_of(found.kind.level)},
                        {"topic", found.kind.topic},
                        {"notice", found.kind.is_notice},
                        {"node", found.node.is_none() ? Json() : Json(found.node.value())},
                        {"group", text(found.group)},
                        {"app", text(found.app)},
                        {"evidence", found.evidence},
                        {"remedy", found.remedy.text},
                        {"commands", commands}});
    if (found.groups.size() > 1) findings.back()["groups"] = found.groups;
    if (!found.actor.empty()) findings.back()["actor"] = found.actor;
  }
  auto nodes = Json::array();
  for (const auto& [id, node] : verdict.nodes) {
    nodes.push_back({{"id", id.value()},
                     {"state", name_of(node.state)},
                     {"reported", node.has_reported},
                     {"address", node.address},
                     {"version", text(node.version)},
                     {"commit", text(node.commit)}});
  }
  return {{"status", verdict.status()}, {"findings", findings}, {"nodes", nodes}};
}

template <class Json>
Json describe_stop(const health::survey& seen, raft::node_id node,
                   const health::stop_verdict& verdict) {
  const auto id_of = [](raft::node_id id) { return id.is_none() ? Json() : Json(id.value()); };
  auto obstacles = Json::array();
  for (const auto& each : verdict.obstacles) {
    obstacles.push_back({{"group", each.group.empty() ? Json() : Json(each.group)},
                         {"node", id_of(each.node)},
                         {"reason", each.reason},
                         {"message", each.message}});
  }
  return {{"node", id_of(node)},
          {"current", seen.placement && seen.placement->is_current && verdict.cluster_size != 0},
          {"can_stop", obstacles.empty()},
          {"cluster_size", verdict.cluster_size},
          {"obstacles", obstacles}};
}

}  // namespace troupe::http
