#include "nacos/module/grpc_interface.hpp"

#include <chrono>
#include <thread>
#include <utility>
#include <vector>

#include "actors/logging.hpp"
#include "codec/address.hpp"
#include "nacos/state/locks/locks.hpp"
#include "persistence/descriptor_share.hpp"
#include "server/descriptors.hpp"

namespace troupe::apps {

namespace {

constexpr std::chrono::milliseconds tick{100};

constexpr std::chrono::milliseconds looked_for{20};

/// The HTTP addresses of the nodes that are reachable and accept clients.
std::vector<std::string> ready_for_clients(const naming::shared_instances& nodes,
                                           const http::server_directory& servers) {
  std::vector<std::string> all;
  for (const auto node : nodes.ready_nodes()) {
    if (auto s = servers.find(node)) all.push_back(std::move(s->address));
  }
  return all;
}

grpc::nacos_options clients_of(const trouped_options& o,
                               const std::shared_ptr<const naming::shared_instances>& nodes,
                               std::shared_ptr<const http::server_directory> servers) {
  grpc::nacos_options n;
  n.agreed_ms = [nodes] { return nodes->time_ms(); };
  n.elsewhere = [nodes, servers = std::move(servers)] {
    return ready_for_clients(*nodes, *servers);
  };
  n.node = o.node_id;
  n.agreed_wait = std::chrono::milliseconds(o.election_timeout_ms);
  return n;
}

grpc::server_options port_of(const trouped_options& o, const std::string& address) {
  grpc::server_options s;
  const auto at = codec::split_address(address).value();
  s.spare_descriptors = spare_descriptors(o);
  s.address = at.host;
  s.port = static_cast<std::uint16_t>(std::stoul(at.port));
  s.node = o.node_id;
  const auto available =
      descriptor_share(persistence::descriptor_use::grpc_connections) + s.spare_descriptors;
  if (available < s.connections_max) {
    actors::log_warning(
        "the open file limit allows only {} gRPC connections; raise the hard limit, or lower "
        "--http-connections-max and --client-connections-max",
        available);
  }
  return s;
}

}  // namespace

grpc_interface::grpc_interface(const std::shared_ptr<node>& on, const http::nacos_parts& parts,
                               std::shared_ptr<actors::memory_budget> client_memory,
                               const trouped_options& options, const nacos_settings& settings)
    : on_(on),
      address_(settings.grpc_address(options.http)),
      is_requested_(!settings.grpc.empty()),
      clients_(std::make_shared<grpc::nacos_clients>(
          on->io(), on, parts, clients_of(options, parts.naming.shared, parts.cluster.servers))) {
  if (address_.empty()) return;
  auto s = port_of(options, address_);
  s.tls = parts.cluster.tls;
  s.queues = parts.queues;
  s.client_memory = std::move(client_memory);
  server_ = std::make_unique<grpc::server>(on->io(), std::move(s), clients_);
}

raft::expected<void, error> grpc_interface::start() {
  const auto started =
      server_ ? server_->start()
              : raft::unexpected(error{
                    error_code::invalid_argument, "the HTTP port plus 1000 exceeds 65535", {}});
  if (started) {
    ticks_ = std::make_unique<naming::periodic>(on_->io(), tick, [c = clients_] { c->tick(); });
    return {};
  }
  if (is_requested_) return raft::unexpected(started.error());
  server_.reset();
  actors::log_warning("gRPC is disabled, so Nacos 2+ clients cannot connect: {}; set --grpc",
                      started.error().message);
  return {};
}

void grpc_interface::leave() {
  if (server_) server_->close_port();
  clients_->leave();
}

void grpc_interface::await_leave(std::chrono::steady_clock::time_point deadline) const {
  while (!clients_->have_left() && std::chrono::steady_clock::now() < deadline) {
    std::this_thread::sleep_for(looked_for);
  }
}

void grpc_interface::stop() {
  ticks_.reset();
  if (server_) server_->stop();
}

std::shared_ptr<processor> grpc_interface::make_lock_table() const {
  auto table = std::make_shared<processors::lock_table>();
  table->observe([weak = std::weak_ptr(clients_)] {
    if (const auto clients = weak.lock()) clients->locks_changed();
  });
  return table;
}

std::string grpc_interface::where() const {
  return server_ ? "gRPC at " + address_ : "no gRPC";
}

}  // namespace troupe::apps
