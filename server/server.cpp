#include "troupe/server.hpp"

#include <spdlog/spdlog.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <memory>

#include "actors/links/memory_budget.hpp"
#include "actors/logging.hpp"
#include "actors/recent_events.hpp"
#include "actors/system_clock.hpp"
#include "backup/placed_restore.hpp"
#include "cluster/planning/group_changer.hpp"
#include "cluster/planning/node_reports.hpp"
#include "codec/address.hpp"
#include "codec/release.hpp"
#include "groups/requests/shard_names.hpp"
#include "http/access/client_check.hpp"
#include "http/access/client_replies.hpp"
#include "http/access/group_permissions.hpp"
#include "http/actors/actors_extension.hpp"
#include "http/cluster/member_reports.hpp"
#include "http/health/activity_extension.hpp"
#include "http/health/health_extension.hpp"
#include "http/placement/placement_extension.hpp"
#include "http/server.hpp"
#include "http/workers/workers_extension.hpp"
#include "node/missing_app.hpp"
#include "node/node_internals.hpp"
#include "node/node_membership.hpp"
#include "node/node_poll.hpp"
#include "node/worker_apps.hpp"
#include "persistence/descriptor_share.hpp"
#include "persistence/memory_share.hpp"
#include "persistence/wording.hpp"
#include "processors/accounts.hpp"
#include "processors/configuration.hpp"
#include "processors/kv/key_value.hpp"
#include "processors/server_list.hpp"
#include "server/access.hpp"
#include "server/descriptors.hpp"
#include "server/health_report.hpp"
#include "server/logging.hpp"
#include "server/module_host.hpp"
#include "server/options.hpp"
#include "server/shared_settings.hpp"
#include "server/signals.hpp"
#include "server/stop.hpp"
#include "server/supervisor.hpp"
#include "server/tls.hpp"
#include "troupe/app.hpp"
#include "troupe/node.hpp"

namespace troupe {

namespace {

/// Applied twice. With 2 s for transferring leadership, this stays below docker stop's 10 s.
constexpr std::chrono::milliseconds response_timeout{3'000};
/// Clients that keep a connection are asked to leave within 2 s, and have 2 s more.
constexpr std::chrono::milliseconds client_timeout{4'500};

/// Why the server could not start.
struct failed_start {
  int exit_code;
  std::string message;
};

std::shared_ptr<actors::memory_budget> client_memory_from(const apps::trouped_options& o) {
  const auto bytes = o.client_memory_mib_max > 0 ? std::uint64_t{o.client_memory_mib_max} << 20U
                                                 : persistence::client_memory_share();
  actors::log_info("client requests and responses may use up to {} MiB of memory", bytes >> 20U);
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
  n.zone = o.zone;
  n.weight = o.weight;
  n.begin_incomplete = o.begin_incomplete;
  n.level_max = o.level_max;
  n.election_priority = o.election_priority;
  n.quiesce_after = std::chrono::milliseconds(o.quiesce_after_ms);
  n.disk_stall_max = std::chrono::milliseconds(o.disk_stall_max_ms);
  n.lease_reads = o.lease_reads;
  n.log_entries_max = o.log_entries_max;
  n.log_entries_kept = o.log_entries_max / 20;
  n.log_bytes_max = std::uint64_t{o.log_mib_max} << 20U;
  n.node_log_bytes_max = std::uint64_t{o.node_log_mib_max} << 20U;
  n.snapshot_bytes_per_second = std::uint64_t{o.snapshot_mib_per_second} << 20U;
  n.threads = o.threads;
  n.clients_max = o.client_connections_max;
  n.insecure_listen = o.insecure_listen;
  n.identity_secret = o.auth_identity_value;
  n.previous_identity_secret = o.auth_identity_previous;
  // --auth-clients follows --auth, so it is never off by omission alone.
  n.turned_off = {.auth = o.is_auth_turned_off, .auth_clients = true, .tls = o.is_tls_turned_off};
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
  h.origins = o.http_origins;
  h.agreed_wait = std::chrono::milliseconds(o.election_timeout_ms);
  return h;
}

http::member_report_options reports_from(const apps::trouped_options& o,
                                         const http::cluster_services& cluster) {
  http::member_report_options r;
  r.node = o.node_id;
  r.http_address = o.http_advertise;
  if (o.auth) r.identity = {o.auth_identity_key, o.auth_identity_value};
  r.now_ms = system_now_ms;
  r.tls = cluster.tls;
  r.connections = cluster.count_clients;
  return r;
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

http::placement_source placement_source_of(const std::shared_ptr<node>& running) {
  http::placement_source from;
  from.directory = running->inside().cluster;
  from.collect_reports = [running](auto done) {
    groups::collect_reports(running->inside(), *running->inside().others, std::move(done));
  };
  from.addresses = [running] { return running->inside().facts->nodes->addresses(); };
  from.change_members = [running](auto group, auto wanted, bool is_resumed, auto done) {
    groups::change_members(*running, {std::move(group), std::move(wanted), false, is_resumed},
                           [done = std::move(done)](error why, auto) { done(std::move(why)); });
  };
  from.add_node = [running](auto id, auto address, auto done) {
    groups::add_node(*running, id, std::move(address), std::move(done));
  };
  from.remove_node = [running](auto id, const auto& /*address*/, auto done) {
    groups::remove_node(*running, id, std::move(done));
  };
  from.replace_node = [running](auto id, auto address, auto done) {
    groups::replace_node(*running, id, std::move(address), std::move(done));
  };
  from.check_removal = [running](auto id, const auto& ignored) {
    return groups::check_no_unregistered(*running, id, ignored);
  };
  from.before_kind_removal = [running](const auto& kind, auto done) {
    running->inside().changer->prepare_removal(kind, std::move(done));
  };
  return from;
}

http::server_parts http_parts_of(const std::shared_ptr<node>& running,
                                 const apps::trouped_options& options,
                                 const apps::trouped_access& access, const actors::tls_ptr& tls) {
  http::server_parts parts{
      access.services,
      {std::make_shared<http::server_directory>(), options.http_advertise, system_now_ms, {}, tls}};
  parts.conflicts = [running] { return running->inside().facts->nodes->rejection_messages(); };
  parts.rejections = [running] { return running->inside().facts->nodes->rejections(); };
  parts.cluster.is_connected = [nodes = running->inside().facts->nodes](raft::node_id id) {
    return nodes->is_connected(id);
  };
  parts.cluster.poll_nodes = [running](auto done) {
    const auto& inside = running->inside();
    groups::poll_nodes(*inside.others, inside.options.election_timeout, std::move(done));
  };
  parts.directory = running->inside().cluster;
  if (parts.directory) {
    parts.extensions.push_back(http::placement_extension(placement_source_of(running)));
  }
  const http::app_source apps{
      [running](const std::string& name) { return durable::find_app(*running, name); },
      [running] { return durable::apps_of(*running); },
      [running](const std::string& name, auto done) {
        groups::explain_missing_app(*running, name, std::move(done));
      },
      [running](const std::string& name, auto done) {
        groups::check_not_being_restored(*running, name, std::move(done));
      },
      [running] { return running->inside().facts->nodes->agreed(); }};
  parts.extensions.push_back(http::actors_extension(apps));
  parts.extensions.push_back(http::activity_extension(
      running->inside().others, running->inside().system(),
      {options.node_id, parts.requests, apps, running, running->inside().history}));
  parts.extensions.push_back(http::workers_extension(
      apps,
      [running](const std::string& name, auto shard_count, auto instance, auto done) {
        groups::register_worker_app(*running, {name, shard_count, instance}, std::move(done));
      },
      options.development));
  return parts;
}

http::shared_settings shared_settings_of(const apps::trouped_options& options,
                                         const apps::trouped_access& access) {
  const auto& token_key = access.services.who->settings().key;
  return apps::shared_settings_of(options, token_key ? token_key->bytes() : "");
}

/// The group that stores accounts and HTTP addresses, and whatever the modules have added to it.
std::shared_ptr<processor> accounts_group(apps::server_assembly& server,
                                          const apps::trouped_access& access) {
  auto parts = std::move(server.configuration_parts);
  parts.push_back(std::make_unique<processors::accounts>(access.accounts));
  parts.push_back(std::make_unique<processors::server_list>(server.http.cluster.servers));
  return std::make_shared<processors::configuration>(std::move(parts));
}

/// Completes the accepted requests before connections are closed.
void finish(const apps::server_assembly& server, http::server& web, apps::module_host& modules) {
  modules.drain();
  const auto deadline = std::chrono::steady_clock::now() + client_timeout;
  web.drain();
  server.running->inside().backend->waits()->drain();
  server.running->hand_over_leadership();
  web.await_answers(response_timeout);
  for (const auto& wait : server.client_waits) wait(deadline);
  server.running->finish_requests(response_timeout);
}

void serve_until_signal(const apps::server_assembly& server, http::server& web,
                        apps::module_host& modules, const apps::signals& signals,
                        groups::health_surveyor& surveyor) {
  const auto& options = server.options;
  const auto& cluster = server.http.cluster;
  auto reporting = reports_from(options, cluster);
  reporting.is_connected = cluster.is_connected;
  const auto reports = http::member_reports::open(server.running->io(), server.running,
                                                  cluster.servers, std::move(reporting));
  std::string ports = "HTTP at " + options.http;
  for (const auto& port : server.ports) ports += ", " + port();
  actors::log_info("node {} of cluster {}: peers and clients at {}, {}, data in {}",
                   to_string(options.node_id), options.cluster, options.listen, ports,
                   options.data_dir);
  // Not when groups have leaders: the first node of three would wait for the others to be started.
  apps::tell_supervisor("READY=1");
  const int signal = signals.wait_for_end();
  apps::tell_supervisor("STOPPING=1");
  actors::log_info("signal {}: transferring leadership and stopping", signal);
  surveyor.leave();
  finish(server, web, modules);
  reports->stop();
}

/// What the program has added to the server.
struct additions {
  const std::string& program_name;
  bool has_nacos;
  apps::module_host& modules;
  own_groups groups;
  const std::map<std::string, text_form>& forms;
};

int report(const std::string& program_name, const failed_start& failure) {
  std::fprintf(stderr, "%s: %s\n", program_name.c_str(), failure.message.c_str());
  return failure.exit_code;
}

/// Adds all groups and opens the ports. `web` is created once the modules have their routes.
std::optional<failed_start> start(apps::server_assembly& server, std::optional<http::server>& web,
                                  const apps::trouped_access& access, const additions& own,
                                  groups::health_surveyor& surveyor) {
  auto& running = *server.running;
  groups::serve_polls(running);
  running.add(std::make_shared<processors::key_value>());
  if (const auto failed = own.modules.setup(server); failed.code != error_code::ok) {
    const bool is_setting = failed.code == error_code::invalid_argument;
    return failed_start{is_setting ? apps::exit_bad_setting : apps::exit_environment,
                        failed.message};
  }
  auto failed = running.add(accounts_group(server, access));
  if (failed.code != error_code::ok) return failed_start{apps::exit_environment, failed.message};
  web.emplace(running.io(), server.http_options, server.running, server.http);
  auto started = add_own_groups(running, own.groups);
  if (started) {
    durable::host_worker_apps(running);
    running.finish_adding();
  }
  surveyor.start([&](const auto& made) { apps::describe_server(server, *web, made); });
  if (started) started = web->start();
  failed = started ? own.modules.start() : started.error();
  if (failed.code != error_code::ok) return failed_start{apps::exit_environment, failed.message};
  return std::nullopt;
}

/// See http/access/group_permissions.hpp. Permissions end also while authentication is off.
void end_permissions_with_groups(node& running, const apps::trouped_access& access) {
  const auto permissions = std::make_shared<http::group_permissions>(
      access.services, running.group(std::string(processors::configuration::group_name)),
      running.inside().cluster, running.io());
  running.inside().changer->precede_removals_with(
      [permissions](const auto& name, auto done) { permissions->end(name, std::move(done)); });
  access.accounts->find_tenants_with(
      [&running](const auto& app) { return groups::has_tenants_on(running, app); });
  if (!access.services.who->settings().enabled) return;
  permissions->follow_directory();
  access.accounts->check_groups_with([weak = std::weak_ptr(permissions)](const auto& group) {
    const auto held = weak.lock();
    return held && held->is_current(group);
  });
}

/// Applies the accounts' permissions to the requests of native clients, and to their replies.
void restrict_native_clients(node& on, const apps::trouped_access& access) {
  const auto who = access.services.who;
  const auto schema_of = [&on](const auto& name) {
    const auto app = durable::find_app(on, name);
    return app ? app->active_schema(0) : nullptr;
  };
  on.inside().inbound->check_client_requests(
      [who, schema_of, &on](const auto& user, const auto& request) {
        const auto is_kind = [&on](const auto& name) { return groups::is_kind_on(on, name); };
        auto why = http::check_client_request(who->accounts(), user, request, schema_of, is_kind);
        if (why.code != error_code::unknown_group) return why;
        return groups::explain_missing_app_locally(
            on, request.group.substr(0, request.group.find(':')));
      });
  on.inside().inbound->filter_client_replies([who, schema_of](const auto& user, const auto& request,
                                                              completion done) {
    return http::filter_client_reply(who->accounts(), user, request, schema_of, std::move(done));
  });
}

int serve(const apps::trouped_options& options, const apps::trouped_access& access,
          const apps::signals& signals, const additions& own) {
  actors::note_event(actors::event_kind::start, codec::release_version());
  const auto tls = apps::start_tls(options.tls, options.public_tls);
  if (!tls) return report(own.program_name, {apps::exit_environment, tls.error()});
  const auto client_memory = client_memory_from(options);
  auto of_node = node_options_from(options);
  of_node.tls = tls->context;
  of_node.client_memory = client_memory;
  // One processor applies both accounts and configurations, so mixed nodes would diverge.
  if (!own.has_nacos) of_node.variant = "without Nacos";
  if (options.auth_clients) of_node.check_client = http::check_client_account(access.services.who);
  auto opened = node::open(std::move(of_node));
  if (!opened) {
    const auto& why = opened.error();
    return report(own.program_name,
                  {apps::exit_environment, "--" + why.setting + ": " + why.message});
  }
  const std::shared_ptr<node> running = std::move(*opened);
  end_permissions_with_groups(*running, access);
  const auto surveyor = groups::health_surveyor::open(*running);
  // No client is admitted until the accounts are loaded, which happens in start().
  if (options.auth_clients) restrict_native_clients(*running, access);
  apps::server_assembly server{options, running, http_options_from(options),
                               http_parts_of(running, options, access, tls->public_context)};
  server.http.forms = own.forms;
  server.http.extensions.push_back(http::health_extension(surveyor));
  server.http_options.tls = tls->public_context;
  server.http_options.client_memory = client_memory;
  server.http_options.shared = shared_settings_of(options, access);

  std::optional<http::server> web;
  const auto failure = start(server, web, access, own, *surveyor);
  const int code = failure ? report(own.program_name, *failure) : 0;
  if (!failure) serve_until_signal(server, *web, own.modules, signals, *surveyor);
  surveyor->stop();
  if (web) web->stop();
  own.modules.stop();
  apps::stop_or_exit(*running, code);
  return code;
}

}  // namespace

server& server::add_module(std::shared_ptr<server_module> module) {
  modules_.push_back(std::move(module));
  return *this;
}

server& server::describe(program_info program) {
  program_ = std::move(program);
  return *this;
}

server& server::add(std::shared_ptr<processor> p, std::optional<text_form> form) {
  auto name = p->group();
  auto make = [p = std::move(p)](node& on, const std::string&) { return on.add(p); };
  return add(std::move(name), std::move(make), std::move(form));
}

server& server::add_kind(std::string kind, processor_factory make, std::optional<text_form> form) {
  auto add_to = [make = std::move(make)](node& on, const std::string& name) {
    return on.add_kind(name, make);
  };
  return add(std::move(kind), std::move(add_to), std::move(form));
}

server& server::add(kind_definition added, std::optional<text_form> form) {
  auto name = added.name;
  auto add_to = [added = std::move(added)](node& on, const std::string&) { return on.add(added); };
  return add(std::move(name), std::move(add_to), std::move(form));
}

server& server::add(const app& added) {
  return add(added.name(), [added](node& on, const std::string&) { return on.add(added); });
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
  const persistence::server_wording wording;
  apps::program program{program_.name, program_.version, program_.description};
  if (program.name.empty()) {
    program.name = argc > 0 ? std::filesystem::path(argv[0]).filename().string() : "server";
  }
  apps::module_host modules(modules_);
  if (const auto failed = modules.declare(program); failed.code != error_code::ok) {
    return report(program.name, {apps::exit_environment, failed.message});
  }
  const auto options = apps::parse(argc, argv, program);
  if (!options) {
    const auto& early = options.error();
    std::fputs(early.text.c_str(), early.exit_code == 0 ? stdout : stderr);
    return early.exit_code;
  }
  const apps::signals signals(!options->log_file.empty());
  if (const auto failed = apps::start_logging(*options); !failed.empty()) {
    return report(program.name, {apps::exit_environment, "--log-file: " + failed});
  }
  for (const auto& said : options->warnings) actors::log_warning("{}", said);
  const auto access = apps::access_from(*options);
  if (!access) return report(program.name, {apps::exit_bad_setting, access.error()});
  apps::warn_about_access(*options);
  apps::raise_descriptor_limit(*options);
  const int code =
      serve(*options, *access, signals,
            {program.name, has_nacos_, modules, with_versions(groups_, versions_), forms_});
  spdlog::shutdown();
  return code;
}

}  // namespace troupe
