#include "node/missing_app.hpp"

#include <algorithm>
#include <utility>

#include "cluster/directory/app_table.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "cluster/placement/directory/tenant_apps.hpp"
#include "codec/group_name.hpp"
#include "node/node_internals.hpp"

namespace troupe::groups {
namespace {

error no_such_app(const std::string& name) {
  return {error_code::unknown_group, "there is no app '" + name + "'; see troupectl app list", {}};
}

bool may_have_app(node& on, const std::string& name) {
  return on.inside().cluster && codec::is_valid_group_name(name);
}

/// An app that other nodes declare is about to be created.
error missing_app_in(const cluster_directory& cluster, raft::node_id self,
                     const std::string& name) {
  bool exists = false;
  cluster.read([&](const placement::directory& state) {
    if (state.is_kind(name) && !placement::has_tenants(state, name)) return;
    exists = state.apps.contains(name) || std::ranges::any_of(state.nodes, [&](const auto& node) {
               return !node.second.is_down() && node.second.description.shard_counts.contains(name);
             });
  });
  if (!exists) return no_such_app(name);
  return {error_code::no_leader,
          "node " + to_string(self) + " does not run app '" + name +
              "'; use another node. If this lasts, run: troupectl doctor",
          {}};
}

}  // namespace

void explain_missing_app(node& on, const std::string& name, std::function<void(error)> done) {
  const auto cluster = on.inside().cluster;
  const auto& facts = *on.inside().facts;
  if (!may_have_app(on, name)) return done(no_such_app(name));
  auto known = missing_app_in(*cluster, facts.self, name);
  if (known.code != error_code::unknown_group) return done(std::move(known));
  // The node may be joining, or its replica of the directory behind.
  cluster->catch_up([cluster, self = facts.self, name, done = std::move(done)](const error& why) {
    if (why.code == error_code::ok) return done(missing_app_in(*cluster, self, name));
    done({error_code::no_leader,
          "this node knows no app '" + name + "', and cannot read the directory: " + why.message,
          {}});
  });
}

error explain_missing_app_locally(node& on, const std::string& name) {
  const auto& inside = on.inside();
  if (!may_have_app(on, name)) return no_such_app(name);
  bool has_directory = false;
  inside.cluster->read(
      [&](const placement::directory& state) { has_directory = !state.nodes.empty(); });
  if (inside.apps->is_adding() || !has_directory) {
    return {error_code::no_leader, "this node is starting, and has no app '" + name + "' yet", {}};
  }
  return missing_app_in(*inside.cluster, inside.facts->self, name);
}

bool is_kind_on(node& on, const std::string& name) {
  const auto added = on.inside().apps->find(name);
  bool is_kind = added && added->is_kind();
  on.inside().cluster->read([&](const auto& state) { is_kind = is_kind || state.is_kind(name); });
  return is_kind;
}

bool has_tenants_on(node& on, const std::string& name) {
  if (const auto added = on.inside().apps->find(name)) return added->has_tenants();
  bool has_tenants = false;
  on.inside().cluster->read(
      [&](const auto& state) { has_tenants = placement::has_tenants(state, name); });
  return has_tenants;
}

}  // namespace troupe::groups
