#include "tests/cluster/simulation/world.hpp"

#include "cluster/directory/app_table.hpp"
#include "cluster/planning/node_reports.hpp"
#include "codec/group_name.hpp"
#include "durable/host/hosted_app.hpp"
#include "groups/processing/processor_host.hpp"
#include "node/node_internals.hpp"
#include "persistence/replica_record.hpp"
#include "tests/cluster/simulation/relay_app.hpp"

namespace troupe::simulated {
namespace {

groups::app_spec counting_app(const world::processor_maker& make, node::internals& inside,
                              const std::string& name, std::uint32_t shards,
                              std::uint32_t version) {
  auto make_replica = [&make, &inside, name, shards](std::uint32_t shard, raft::group_id id) {
    const auto group = codec::shard_group_name(name, shard, shards);
    return groups::group_spec{group, id, groups::host_maker(make(group, id), inside.queries)};
  };
  return {name, shards, {1, version}, make_replica, nullptr};
}

}  // namespace

void world::start_program(node_id id, const program& runs, node_set listed, bool joins) {
  const auto setup = [&](node& started) {
    const auto surveyor = surveyors_[id] = groups::health_surveyor::open(started);
    add(started, runs);
    surveyor->start(
        [apps = started.inside().apps](const actors::gather<health::node_report>& report) {
          report.update([&](health::node_report& own) {
            for (const auto& app : apps->all()) own.apps[app->name] = {};
          });
        });
    return std::shared_ptr<void>(
        nullptr, [this, id](void* /*unused*/) { surveyors_.extract(id).mapped()->stop(); });
  };
  start(id, setup, std::move(listed), joins);
}

void world::add(node& to, const program& runs) {
  auto& inside = to.inside();
  const auto check = [&](const error& why) {
    if (why.code == error_code::ok) return;
    fail("node " + to_string(inside.options.id) + " rejects its program: " + why.message);
  };
  for (const auto& name : runs.processors) {
    check(to.add(make_processor_(name, codec::group_id_of(name))));
  }
  for (const auto& [name, app] : runs.apps) {
    if (app.has_actors) {
      check(relay_app{name, app.shards}.add_to(to, app.version));
      continue;
    }
    check(inside.add_app(counting_app(make_processor_, inside, name, app.shards, app.version)));
  }
  const auto make = [this](const group_context& made) {
    return make_processor_(made.name, made.id);
  };
  if (runs.has_tenants) check(to.add(kind_definition{"tenant", make}));
  if (runs.has_banks) check(to.add(kind_definition{"bank", make}));
  if (has_real_workers) {
    durable::host_worker_apps(to);
  } else {
    inside.host_worker_apps([this, &inside](const placement::app_record& app) {
      return counting_app(make_processor_, inside, app.name, app.shard_count, app.active_version);
    });
  }
  to.finish_adding();
}

void world::on(node_id id, const std::function<void(const node_access&)>& work) {
  auto& self = *find(id);
  auto& inside = self.inside();
  const auto collect = [&inside](std::function<void(placement::cluster_reports)> done) {
    groups::collect_reports(inside, *inside.others, std::move(done));
  };
  enter(id, [&] { work({self, *inside.cluster, *surveyors_.at(id), collect}); });
}

std::set<raft::group_id> world::tenants_on(node_id id) const {
  std::set<raft::group_id> found;
  for (const auto& [group, record] : find(id)->inside().log->replicas()) {
    if (record->is_of_kind()) found.insert(group);
  }
  return found;
}

bool world::leads(node_id id, const std::string& group) const {
  const auto entry = find(id)->inside().groups->find(group);
  return entry && entry->leads();
}

raft::configuration world::members_on(node_id id, const std::string& group) const {
  const auto& inside = find(id)->inside();
  const auto entry = inside.groups->find(group);
  return entry ? inside.facts->nodes->configuration_of(entry->id()) : raft::configuration{};
}

registrations world::worker_apps_on(node_id id) const {
  const auto& inside = find(id)->inside();
  registrations found;
  for (const auto& app : inside.apps->all()) {
    if (app->registration != 0) found.insert(app->registration);
  }
  for (const auto& [group, record] : inside.log->replicas()) {
    if (record->registration != 0 && record->is_live()) found.insert(record->registration);
  }
  return found;
}

}  // namespace troupe::simulated
