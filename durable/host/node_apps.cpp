// How apps are added to a node and found there. The node's directory is the only list of them.

#include <algorithm>

#include "codec/group_name.hpp"
#include "durable/host/app_host.hpp"
#include "groups/node_internals.hpp"
#include "groups/processing/processor_host.hpp"
#include "troupe/app.hpp"

namespace troupe {

error node::add(const app& added) {
  const auto definition = added.definition();
  if (!definition) return definition.error();
  const auto& name = added.name();
  auto& parts = *internals_;
  if (const auto entry = parts.groups->find(name); entry && !entry->is_stand_in()) {
    return {error_code::duplicate_group, "this node already has a group '" + name + "'", {}};
  }
  auto failed = versions(name, (*definition)->oldest_version, (*definition)->version);
  if (failed.code != error_code::ok) return failed;

  const auto host = std::make_shared<durable::app_host>(
      *definition, durable::host_services{parts.facts, parts.others, parts.backend, parts.groups,
                                          parts.options.client_memory});
  failed = parts.add({.name = name,
                      .id = codec::group_id_of(name),
                      .make_processor = groups::host_maker(host->shard_processor(), parts.queries),
                      .followers_may_lag = true,  // see docs/internals/actor-host.md
                      .gate = host});
  if (failed.code == error_code::ok) host->start(parts.system());
  return failed;
}

namespace durable {
namespace {

std::shared_ptr<hosted_app> app_in(const groups::group_entry_ptr& entry) {
  auto* const host = entry ? dynamic_cast<app_host*>(entry->gate()) : nullptr;
  return host == nullptr ? nullptr : std::shared_ptr<hosted_app>(host->shared_from_this(), host);
}

}  // namespace

std::shared_ptr<hosted_app> find_app(node& on, const std::string& name) {
  return app_in(on.inside().groups->find(name));
}

std::vector<std::shared_ptr<hosted_app>> apps_of(node& on) {
  std::vector<std::shared_ptr<hosted_app>> apps;
  for (const auto& entry : on.inside().groups->all()) {
    if (auto found = app_in(entry)) apps.push_back(std::move(found));
  }
  std::ranges::sort(apps, {}, [](const auto& a) { return a->definition().name; });
  return apps;
}

}  // namespace durable
}  // namespace troupe
