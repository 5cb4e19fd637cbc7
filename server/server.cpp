#include "server/server.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <memory>

#include "actors/links/memory_budget.hpp"
#include "actors/logging.hpp"
#include "actors/system_clock.hpp"
#include "codec/address.hpp"
#include "groups/node.hpp"
#include "groups/node_internals.hpp"
#include "groups/requests/node_poll.hpp"
#include "http/access/client_check.hpp"
#include "http/cluster/member_reports.hpp"
#include "http/server.hpp"
#include "nacos/config/config_history_trimmer.hpp"
#include "nacos/config/config_table.hpp"
#include "nacos/module/grpc_interface.hpp"
#include "nacos/module/instance_sharing.hpp"
#include "nacos/module/naming.hpp"
#include "nacos/module/naming_duties.hpp"
#include "nacos/state/configuration/configuration_items.hpp"
#include "nacos/state/locks/locks.hpp"
#include "nacos/state/namespaces.hpp"
#include "persistence/descriptor_share.hpp"
#include "persistence/memory_share.hpp"
#include "processors/accounts.hpp"
#include "processors/configuration.hpp"
#include "processors/key_value.hpp"
#include "processors/server_list.hpp"
#include "server/access.hpp"
#include "server/descriptors.hpp"
#include "server/logging.hpp"
#include "server/options.hpp"
#include "server/shared_settings.hpp"
#include "server/signals.hpp"
#include "server/stop.hpp"
#include "server/supervisor.hpp"
#include "server/tls.hpp"

namespace troupe {

namespace {

/// Twice, with two seconds for the leaderships, stays below what docker stop waits: 10 s.
constexpr std::chrono::milliseconds answers_patience{3'000};
/// Clients that keep a connection are asked to leave within two seconds, and have two more.
constexpr std::chrono::milliseconds clients_patience{4'500};

int complain(const start_failure& f) {
  std::fprintf(stderr, "trouped: --%s: %s\n", f.setting.c_str(), f.message.c_str());
  return apps::exit_environment;
}

std::shared_ptr<actors::memory_budget> client_memory_from(const apps::trouped_options& o) {
  const auto bytes = o.client_memory_mib_max > 0 ? std::uint64_t{o.client_memory_mib_max} << 20U
                                                 : persistence::client_memory_share();
  actors::log_info("requests and answers of clients take at most {} MiB of memory", bytes >> 20U);
  return std::make_shared<actors::memory_budget>(bytes);
}

node_options node_options_from(const apps::trouped_options& o) {
  node_options n;
  n.id = o.node_id;
  n.cluster = o.cluster;
  for (const auto& m : o.members) n.members[m.id] = m.address;
  n.listen = o.listen;
  n.data_directory = o.data_dir;
  n.election_timeout = std::chrono::milliseconds(o.election_timeout_ms);
  n.heartbeat = std::chrono::milliseconds(o.heartbeat_ms);
  n.join = o.join;
  n.begin_incomplete = o.begin_incomplete;
  n.refuses_old_copies = true;
  n.level_max = o.level_max;
  n.election_priority = o.election_priority;
  n.quiesce_after = std::chrono::milliseconds(o.quiesce_after_ms);
  n.disk_stall_max = std::chrono::milliseconds(o.disk_stall_max_ms);
  n.lease_reads = o.lease_reads;
  n.log_entries_max = o.log_entries_max;
  n.log_entries_kept = o.log_entries_max / 20;
  n.log_bytes_max = std::uint64_t{o.log_mib_max} << 20U;
  n.snapshot_bytes_per_second = std::uint64_t{o.snapshot_mib_per_second} << 20U;
  n.threads = o.threads;
  n.clients_max = o.client_connections_max;
  return n;
}

http::server_options http_options_from(const apps::trouped_options& o) {
  http::server_options h;
  const auto at = codec::split_address(o.http).value();
  h.address = at.host;
  h.port = static_cast<std::uint16_t>(std::stoul(at.port));
  h.node = o.node_id;
  h.data_directory = o.data_dir;
  h.connections_max = o.http_connections_max;
  h.agreed_wait = std::chrono::milliseconds(o.election_timeout_ms);
  h.config_history_days = o.config_history_days;
  return h;
}

http::history_retention retention_from(const apps::trouped_options& o,
                                       std::shared_ptr<const http::server_directory> servers) {
  http::history_retention r;
  r.kept = std::chrono::hours(24 * o.config_history_days);
  // What one clock that is ahead takes for old must not be lost.
  r.now_ms = [servers = std::move(servers)] { return servers->earliest_time(system_now_ms()); };
  return r;
}

http::member_report_options reports_from(const apps::trouped_options& o,
                                         const http::cluster_services& cluster) {
  http::member_report_options r;
  r.node = o.node_id;
  r.http_address = o.http_advertise;
  if (o.auth) r.identity = {o.auth_identity_key, o.auth_identity_value};
  r.now_ms = system_now_ms;
  r.tls = cluster.tls;
  r.connections = [clients = cluster.clients] { return clients->count(); };
  return r;
}

apps::naming_duties_options duties_from(const apps::trouped_options& o) {
  apps::naming_duties_options d;
  d.node = o.node_id;
  d.probes_max = std::min<std::size_t>(
      o.health_probes_max,
      persistence::descriptor_share(persistence::descriptor_use::health_checks));
  d.probes_per_host_max = o.health_probes_per_host_max;
  d.subscriptions_max = o.push_subscriptions_max;
  return d;
}

std::shared_ptr<processor> configuration_of_node(
    const apps::trouped_access& access, const std::shared_ptr<http::config_table>& configs,
    const std::shared_ptr<http::server_directory>& servers) {
  std::vector<processors::configuration::part_ptr> parts;
  parts.push_back(std::make_unique<processors::configuration_items>(configs));
  parts.push_back(std::make_unique<processors::namespaces>(access.namespaces));
  parts.push_back(std::make_unique<processors::accounts>(access.accounts));
  parts.push_back(std::make_unique<processors::server_list>(servers));
  return std::make_shared<processors::configuration>(std::move(parts));
}

void add_processors(node& n, const http::naming_services& naming,
                    const std::shared_ptr<processor>& configuration) {
  n.add(std::make_shared<processors::key_value>());
  apps::add_naming_processors(n, naming);
  n.add(configuration);
  n.add(std::make_shared<processors::lock_table>(), false);
}

using own_groups = std::vector<std::pair<std::string, server::group_maker>>;

raft::expected<void, error> add_own_groups(node& n, const own_groups& groups) {
  for (const auto& [name, make] : groups) {
    auto failed = make(n, name);
    if (failed.code != error_code::ok) return raft::unexpected(std::move(failed));
  }
  return {};
}

/// `groups`, after makers that only declare the versions.
own_groups with_versions(
    const own_groups& groups,
    const std::map<std::string, std::pair<std::uint32_t, std::uint32_t>>& versions) {
  own_groups all;
  for (const auto& [group, range] : versions) {
    const bool is_added = std::ranges::count(groups, group, &own_groups::value_type::first) > 0;
    all.emplace_back(group, [is_added, range = range](node& on, const std::string& name) -> error {
      if (is_added) return on.versions(name, range.first, range.second);
      return {error_code::unknown_group,
              "versions are declared for group '" + name + "', which the program does not add",
              {}};
    });
  }
  all.insert(all.end(), groups.begin(), groups.end());
  return all;
}

/// What was taken is answered before the connections are closed.
void finish(node& running, http::server& web, apps::grpc_interface& grpc) {
  const auto begin = std::chrono::steady_clock::now();
  grpc.leave();
  web.drain();
  running.hand_over_leadership();
  web.await_answers(answers_patience);
  const auto passed = std::chrono::steady_clock::now() - begin;
  grpc.await_leave(
      std::chrono::duration_cast<std::chrono::milliseconds>(clients_patience - passed));
  running.finish_requests(answers_patience);
}

int serve(const apps::trouped_options& options, const apps::trouped_access& access,
          const apps::signals& signals, const own_groups& groups,
          const std::map<std::string, text_form>& forms) {
  const auto tls = apps::start_tls(options.tls);
  if (!tls) {
    std::fprintf(stderr, "trouped: %s\n", tls.error().c_str());
    return apps::exit_environment;
  }
  const auto client_memory = client_memory_from(options);
  auto of_node = node_options_from(options);
  of_node.tls = tls->context;
  of_node.client_memory = client_memory;
  if (options.auth_clients) of_node.check_client = http::administrators_only(access.services.who);
  auto opened = node::open(std::move(of_node));
  if (!opened) return complain(opened.error());
  const std::shared_ptr<node> running = std::move(*opened);
  auto naming = apps::naming_services_of_node(
      running, options.node_id, std::chrono::milliseconds(options.ephemeral_grace_ms));
  const auto configs = std::make_shared<http::config_table>();
  apps::naming_duties duties(running, naming, duties_from(options));
  naming.subscriptions = duties.subscriptions();
  naming.health = duties.health();
  if (const auto& why = duties.push_failure(); !why.empty()) {
    actors::log_warning("changes of services are not pushed, clients poll: {}", why);
  }
  const auto servers = std::make_shared<http::server_directory>();
  const http::cluster_services cluster{
      servers, options.http_advertise, system_now_ms, {}, tls->context};
  http::server_parts parts{
      naming,
      access.services,
      configs,
      cluster,
      [running](const std::string& group) { return running->takes_part_in(group); },
      [running] { return running->inside().facts->nodes->rejection_messages(); }};
  parts.forms = forms;
  parts.rejections = [running] { return running->inside().facts->nodes->rejections(); };
  groups::serve_polls(*running);
  parts.cluster.poll_nodes = [running](auto done) {
    const auto& inside = running->inside();
    groups::poll_nodes(*inside.others, inside.options.election_timeout, std::move(done));
  };
  apps::grpc_interface grpc(running, parts, client_memory, options);
  parts.naming.clients = parts.cluster.clients = grpc.clients();
  add_processors(*running, naming, configuration_of_node(access, configs, servers));

  auto of_http = http_options_from(options);
  of_http.tls = tls->context;
  of_http.client_memory = client_memory;
  auto effective = options;
  // A data directory that is at a higher level overrides the flag.
  effective.level_max = running->inside().options.level_max;
  const auto& token_key = access.services.who->settings().key;
  of_http.shared = apps::shared_settings_of(effective, token_key ? token_key->bytes() : "");
  http::server web(running->io(), std::move(of_http), running, parts);
  auto started = add_own_groups(*running, groups);
  if (started) running->finish_adding();
  if (started) started = web.start();
  if (started) started = grpc.start();
  if (!started) {
    std::fprintf(stderr, "trouped: %s\n", started.error().message.c_str());
    duties.stop();
    web.stop();
    apps::stop_or_exit(*running, apps::exit_environment);
    return apps::exit_environment;
  }
  auto sharing = std::make_unique<apps::instance_sharing>(running, naming);
  const auto trimmer =
      http::config_history_trimmer::start(running->io(), running, retention_from(options, servers));
  const auto reports = http::member_reports::open(running->io(), running, servers,
                                                  reports_from(options, parts.cluster));
  actors::log_info("node {} of cluster {}: peers and clients at {}, HTTP at {}, {}, data in {}",
                   to_string(options.node_id), options.cluster, options.listen, options.http,
                   grpc.where(), options.data_dir);
  // Not when groups have leaders: the first node of three would wait for the others to be started.
  apps::tell_supervisor("READY=1");
  const int signal = signals.wait_for_end();
  apps::tell_supervisor("STOPPING=1");
  actors::log_info("signal {}: handing leadership over and stopping", signal);
  naming.shared->leave();
  finish(*running, web, grpc);
  reports->stop();
  trimmer->stop();
  sharing.reset();
  duties.stop();
  grpc.stop();
  web.stop();
  apps::stop_or_exit(*running, 0);
  return 0;
}

}  // namespace

server& server::add(std::shared_ptr<processor> p, std::optional<text_form> form) {
  auto name = p->group();
  auto make = [p = std::move(p)](node& on, const std::string&) { return on.add(p); };
  return add(std::move(name), std::move(make), std::move(form));
}

server& server::add(std::string name, group_maker make, std::optional<text_form> form) {
  if (form) forms_.emplace(name, std::move(*form));
  groups_.emplace_back(std::move(name), std::move(make));
  return *this;
}

server& server::versions(std::string group, std::uint32_t lowest, std::uint32_t highest) {
  versions_.insert_or_assign(std::move(group), std::pair{lowest, highest});
  return *this;
}

int server::run(int argc, const char* const* argv) const {
  const auto options = apps::parse(argc, argv);
  if (!options) {
    const auto& early = options.error();
    std::fputs(early.text.c_str(), early.exit_code == 0 ? stdout : stderr);
    return early.exit_code;
  }
  const apps::signals signals(!options->log_file.empty());
  if (const auto failed = apps::start_logging(*options); !failed.empty()) {
    std::fprintf(stderr, "trouped: --log-file: %s\n", failed.c_str());
    return apps::exit_environment;
  }
  for (const auto& said : options->strange_variables) actors::log_warning("{}", said);
  const auto access = apps::access_from(*options);
  if (!access) {
    std::fprintf(stderr, "trouped: %s\n", access.error().c_str());
    return apps::exit_bad_setting;
  }
  apps::warn_about_access(*options);
  apps::raise_descriptor_limit(*options);
  const int code = serve(*options, *access, signals, with_versions(groups_, versions_), forms_);
  spdlog::shutdown();
  return code;
}

}  // namespace troupe
