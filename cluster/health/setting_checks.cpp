// Compares the settings that nodes report as having to match. A node that does not report a
// setting is left out of its comparison.
#include <algorithm>
#include <charconv>
#include <map>

#include "cluster/health/checks.hpp"
#include "codec/group_level.hpp"

namespace troupe::health {
namespace {

using nodes_by_value = std::map<std::string, node_set>;

/// The safer value if there is one, otherwise the most common one.
std::string value_to_adopt(const std::string& name, const nodes_by_value& values) {
  if (name == "auth" || name == "auth-clients") return "true";
  if (name == "development") return "false";
  return std::ranges::max_element(values, {}, [](const auto& v) { return v.second.size(); })->first;
}

node_set nodes_without(const nodes_by_value& values, const std::string& wanted) {
  node_set others;
  for (const auto& [value, nodes] : values) {
    if (value != wanted) others.insert(nodes.begin(), nodes.end());
  }
  return others;
}

std::string remedy_for_setting(const std::string& name, const std::string& wanted,
                               const node_set& nodes) {
  const auto restart = "restart " + node_names(nodes) + " with --" + name;
  if (name == "auth") {
    return "anonymous clients can read and change everything: " + restart +
           " and the other nodes' --auth-token-key, --auth-identity-key and --auth-identity-value";
  }
  if (name == "tls-mode") {
    return "bring all nodes to one mode, step by step as in docs/how-to/secure.md";
  }
  return restart + "=" + wanted;
}

/// A data directory keeps the name that it was created with, so only empty nodes can change it.
std::string remedy_for_cluster_name(const survey& seen, const nodes_by_value& values) {
  std::set<std::string> with_data;
  for (const auto& node : seen.nodes) {
    const auto name = node.settings.find("cluster");
    if (name != node.settings.end() && has_data(node)) with_data.insert(name->second);
  }
  if (with_data.size() > 1) return "correct --endpoints, and keep every data directory";
  const auto wanted = with_data.empty() ? value_to_adopt("cluster", values) : *with_data.begin();
  return "correct --endpoints; or restart the empty " + node_names(nodes_without(values, wanted)) +
         " with a new --data-dir and --cluster=" + wanted;
}

/// 0 if the node does not report it.
std::uint32_t level_max_of(const node_report& node) {
  std::uint32_t level = 0;
  if (const auto* text = lookup(node.settings, "level-max")) {
    std::from_chars(text->data(), text->data() + text->size(), level);
  }
  return level;
}

remedy finish_upgrade() {
  return remedy().offer("once all nodes run the new release and no rollback is needed: ",
                        {action::finish_upgrade});
}

/// The cluster's feature level overrides a lower --level-max.
void check_level_max(const survey& seen, findings& out) {
  node_set overridden;
  node_set holding;
  for (const auto& node : seen.nodes) {
    if (!node.settings.contains("level-max")) continue;
    const auto limit = level_max_of(node);
    if (limit < node.level) overridden.insert(node.id);
    if (limit == node.level && limit < static_cast<std::uint32_t>(codec::newest_group_level)) {
      holding.insert(node.id);
    }
  }
  if (!overridden.empty()) {
    out.push_back({kind_named("level_max"),
                   "--level-max on " + node_names(overridden) +
                       " is below the cluster's feature level, so it allows no rollback",
                   remedy("remove the setting; it does no harm, and this notice ends when the node "
                          "next restarts"),
                   *overridden.begin()});
  }
  if (holding.empty()) return;
  out.push_back({kind_named("level_max"),
                 "--level-max on " + node_names(holding) + " keeps the newest features off",
                 finish_upgrade(), *holding.begin()});
}

void check_values(const survey& seen, findings& out) {
  std::map<std::string, nodes_by_value> settings;
  for (const auto& node : seen.nodes) {
    for (const auto& [name, value] : node.settings) {
      const bool is_overridden = name == "level-max" && level_max_of(node) < node.level;
      settings[name][is_overridden ? std::to_string(node.level) : value].insert(node.id);
    }
  }
  // Only a node with --auth denies access.
  if (!seen.denied.empty() && settings.contains("auth")) settings["auth"].try_emplace("true");
  for (const auto& [name, values] : settings) {
    if (values.size() < 2) continue;
    auto fault = "--" + name;
    const char* before = " is ";
    for (const auto& [value, nodes] : values) {
      fault.append(before).append(value).append(" on ");
      fault.append(nodes.empty() ? seen.denied.begin()->first : node_names(nodes));
      before = " but ";
    }
    const auto wanted = value_to_adopt(name, values);
    const remedy fix(name == "cluster"
                         ? remedy_for_cluster_name(seen, values)
                         : remedy_for_setting(name, wanted, nodes_without(values, wanted)));
    out.push_back({kind_named("setting"), fault, name == "level-max" ? finish_upgrade() : fix});
  }
}

/// True if the secret differs.
bool check_secret(const survey& seen, const std::string& name, findings& out) {
  nodes_by_value values;
  for (const auto& node : seen.nodes) {
    const auto found = node.fingerprints.find(name);
    if (found != node.fingerprints.end()) values[found->second].insert(node.id);
  }
  if (values.size() < 2) return false;
  const auto wanted = value_to_adopt(name, values);
  const auto others = node_names(nodes_without(values, wanted));
  const auto model = node_names(values.at(wanted));
  out.push_back({kind_named("setting"),
                 "--" + name + " on " + others + " differs from that on " + model,
                 remedy("restart " + others + " with the --" + name + " of " + model)});
  return true;
}

void check_denials(const survey& seen, findings& out) {
  const auto accepting = std::ranges::find_if(seen.nodes, [](const node_report& node) {
    return node.settings.contains("auth") && node.settings.at("auth") == "true";
  });
  for (const auto& [endpoint, why] : seen.denied) {
    if (accepting == seen.nodes.end()) {
      out.push_back(
          {kind_named("not_examined"), why, remedy("pass an administrator's token with --token")});
      continue;
    }
    const auto model = node_name(accepting->id);
    auto fault = endpoint;
    fault.append(" rejects the token that ").append(model).append(" accepts: ").append(why);
    out.push_back(
        {kind_named("setting"), fault,
         remedy("if that node is ready, restart it with the --auth-token-key of " + model)});
  }
}

}  // namespace

void check_settings(const survey& seen, findings& out) {
  check_values(seen, out);
  check_level_max(seen, out);
  check_denials(seen, out);
  // The token key is part of every fingerprint.
  if (!check_secret(seen, "auth-token-key", out)) check_secret(seen, "auth-identity-value", out);
}

}  // namespace troupe::health
