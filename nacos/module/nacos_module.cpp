// Nacos compatibility as a server module, and the default server, which has it. A program that does
// not construct the default server links nothing of this folder.
#include <unistd.h>

#include <algorithm>
#include <optional>

#include "actors/logging.hpp"
#include "actors/system_clock.hpp"
#include "nacos/config/config_history_trimmer.hpp"
#include "nacos/config/config_table.hpp"
#include "nacos/http/nacos_extension.hpp"
#include "nacos/http/namespace_table.hpp"
#include "nacos/module/grpc_interface.hpp"
#include "nacos/module/image_variables.hpp"
#include "nacos/module/instance_sharing.hpp"
#include "nacos/module/membership_check.hpp"
#include "nacos/module/naming.hpp"
#include "nacos/module/naming_duties.hpp"
#include "nacos/module/settings.hpp"
#include "nacos/state/configuration/configuration_items.hpp"
#include "nacos/state/namespaces.hpp"
#include "persistence/descriptor_share.hpp"
#include "server/module_host.hpp"
#include "troupe/server.hpp"

namespace troupe {
namespace {

class nacos_module final : public server_module {
 public:
  [[nodiscard]] std::string name() const override { return "nacos"; }

  void declare(module_settings& settings) override {
    std::ranges::move(settings_.table(), std::back_inserter(settings.inside().settings));
    for (const auto& ignored : apps::ignored_nacos_variables(environ)) {
      if (ignored.asks_for_auth) settings.inside().auth_request = ignored.message;
      if (ignored.asks_for_tls) settings.inside().tls_request = ignored.message;
    }
  }

  error setup(module_context& context) override {
    auto& server = context.inside().server;
    for (const auto& ignored : apps::ignored_nacos_variables(environ)) {
      actors::log_warning("{}", ignored.message);
    }
    const auto& running = server.running;
    const auto owner = std::make_shared<active>();
    server.kept.push_back(owner);
    active_ = owner.get();
    active_->running = running;
    auto& parts = active_->parts;
    parts.naming = apps::naming_services_of_node(
        running, server.options.node_id, std::chrono::milliseconds(settings_.ephemeral_grace_ms));
    start_background_tasks(server.options.node_id);
    parts.access = server.http.access;
    parts.configs = std::make_shared<http::config_table>();
    parts.namespaces = std::make_shared<http::namespace_table>();
    parts.cluster = server.http.cluster;
    parts.takes_part_in = apps::membership_check(running);
    parts.requests = server.http.requests;
    parts.queues = server.http.queues;
    attach_grpc(server);
    // The observers above must exist before the processors load their state.
    apps::add_naming_processors(*running, parts.naming);
    running->add(active_->grpc->make_lock_table(), false);
    server.configuration_parts.push_back(
        std::make_unique<processors::configuration_items>(parts.configs));
    server.configuration_parts.push_back(
        std::make_unique<processors::namespaces>(parts.namespaces));

    auto& options = server.http_options;
    options.context_path = settings_.context_path;
    options.config_history_days = settings_.config_history_days;
    options.shared.values["ephemeral-grace-ms"] = std::to_string(settings_.ephemeral_grace_ms);
    options.shared.values["config-history-days"] = std::to_string(settings_.config_history_days);
    options.shared.values["context-path"] =
        settings_.context_path.empty() ? "/" : settings_.context_path;
    context.inside().extension = http::nacos_extension(running->io(), running, options, parts);
    return {};
  }

  error start() override {
    auto& a = *active_;
    if (auto started = a.grpc->start(); !started) return started.error();
    a.sharing.emplace(a.running, a.parts.naming);
    http::history_retention retention;
    retention.kept = std::chrono::hours(24 * settings_.config_history_days);
    // One node whose clock is ahead must not delete history early.
    retention.now_ms = [servers = a.parts.cluster.servers] {
      return servers->earliest_time(system_now_ms());
    };
    a.trimmer = http::config_history_trimmer::start(a.running->io(), a.running, retention);
    return {};
  }

  void drain() override {
    active_->parts.naming.shared->leave();
    active_->grpc->leave();
  }

  void stop() override {
    if (active_->trimmer) active_->trimmer->stop();
    active_->sharing.reset();
    active_->tasks->stop();
    active_->grpc->stop();
  }

 private:
  struct active {
    std::shared_ptr<node> running;
    http::nacos_parts parts;
    std::optional<apps::naming_duties> tasks;
    std::optional<apps::grpc_interface> grpc;
    std::optional<apps::instance_sharing> sharing;
    std::shared_ptr<http::config_history_trimmer> trimmer;
  };

  void start_background_tasks(raft::node_id self) {
    apps::naming_duties_options options;
    options.node = self;
    options.probes_max = static_cast<std::uint32_t>(std::min<std::size_t>(
        settings_.health_probes_max,
        persistence::descriptor_share(persistence::descriptor_use::health_checks)));
    options.probes_per_host_max = settings_.health_probes_per_host_max;
    options.subscriptions_max = settings_.push_subscriptions_max;
    auto& naming = active_->parts.naming;
    const auto& tasks = active_->tasks.emplace(active_->running, naming, options);
    naming.subscriptions = tasks.subscriptions();
    naming.health = tasks.health();
    if (const auto& why = tasks.push_failure(); !why.empty()) {
      actors::log_warning("service changes are not pushed over UDP, so clients poll: {}", why);
    }
  }

  void attach_grpc(apps::server_assembly& server) {
    auto& parts = active_->parts;
    auto& grpc = active_->grpc.emplace(server.running, parts, server.http_options.client_memory,
                                       server.options, settings_);
    parts.naming.clients = grpc.clients();
    parts.cluster.count_clients =
        server.http.cluster.count_clients = [clients = grpc.clients()] { return clients->count(); };
    server.client_waits.emplace_back([&grpc](auto deadline) { grpc.await_leave(deadline); });
    server.ports.emplace_back([&grpc] { return grpc.where(); });
  }

  apps::nacos_settings settings_;
  active* active_ = nullptr;  ///< from setup() until run() returns
};

}  // namespace

server::server() : modules_{std::make_shared<nacos_module>()}, has_nacos_(true) {}

}  // namespace troupe
