// How apps are added to a node and found there. The node's app_table is the only list of them.

#include "durable/api/declaration_warnings.hpp"
#include "durable/host/app_host.hpp"
#include "groups/processing/processor_host.hpp"
#include "groups/tables/app_table.hpp"
#include "node/node_internals.hpp"
#include "troupe/app.hpp"

namespace troupe {
namespace {

std::shared_ptr<durable::app_host> host_in(const groups::app_spec_ptr& app) {
  return app ? std::static_pointer_cast<durable::app_host>(app->host) : nullptr;
}

bool is_waiting_poll(std::string_view request) {
  if (durable::operation_of(request) != durable::operation::poll) return false;
  const auto decoded = durable::decode_query(request);
  const auto* const poll = decoded ? std::get_if<durable::poll_query>(&*decoded) : nullptr;
  return poll != nullptr && poll->wait_ms != 0;
}

void serve_app_reports(node::internals& parts) {
  auto respond = [weak = std::weak_ptr(parts.apps)](const raft::bytes& name,
                                                    const completion& done) {
    const auto apps = weak.lock();
    const auto app = apps ? host_in(apps->find(name.view())) : nullptr;
    const auto reports = app ? app->report().shards : std::vector<durable::shard_report>{};
    done(response{raft::bytes(durable::encode_reports(reports)), {}, {}});
  };
  parts.others->serve(std::string(durable::app_part), std::move(respond));
}

}  // namespace

error node::add(const app& added) {
  const auto definition = added.definition();
  if (!definition) return definition.error();
  const auto& defined = **definition;
  durable::log_warnings(defined);
  auto& parts = *internals_;
  const auto host =
      std::make_shared<durable::app_host>(*definition, durable::host_services::of(*this));
  auto make_replica = [host, &parts](std::uint32_t index, raft::group_id id) {
    const auto shard = host->start_shard(index, parts.system());
    return groups::group_spec{
        .name = shard->group_name(),
        .id = id,
        .make_processor = groups::host_maker(shard->shard_processor(), parts.queries),
        .followers_may_lag = true,  // see docs/internals/actor-host.md
        .gate = shard};
  };
  serve_app_reports(parts);
  return parts.add_app({.name = defined.name,
                        .shard_count = defined.shard_count,
                        .versions = {defined.oldest_version, defined.version},
                        .make_replica = std::move(make_replica),
                        .host = host,
                        .drain = [host] { host->release_polls(); },
                        .stop = [host] { host->stop(); },
                        .may_wait = is_waiting_poll});
}

namespace durable {

std::shared_ptr<hosted_app> find_app(node& on, const std::string& name) {
  return host_in(on.inside().apps->find(name));
}

std::vector<std::shared_ptr<hosted_app>> apps_of(node& on) {
  std::vector<std::shared_ptr<hosted_app>> apps;
  for (const auto& app : on.inside().apps->all()) {
    if (auto host = host_in(app)) apps.push_back(std::move(host));
  }
  return apps;
}

}  // namespace durable
}  // namespace troupe
