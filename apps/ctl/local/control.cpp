#include "apps/ctl/local/control.hpp"

#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <cstddef>

#include "codec/bounded_json.hpp"

namespace troupe::apps::local {
namespace {

using durable::loopback_socket;

/// Calls bind or connect.
bool attach(decltype(&::connect) call, const loopback_socket& own, const std::string& name) {
  sockaddr_un address{AF_UNIX, {}};
  const auto full = "troupe-local/" + name;
  const auto size = 1 + full.copy(address.sun_path + 1, sizeof address.sun_path - 1);
  return call(own.descriptor(), reinterpret_cast<const sockaddr*>(&address),
              static_cast<socklen_t>(offsetof(sockaddr_un, sun_path) + size)) == 0;
}

bool is_same_user(const loopback_socket& peer) {
  ucred other{};
  socklen_t size = sizeof other;
  return getsockopt(peer.descriptor(), SOL_SOCKET, SO_PEERCRED, &other, &size) == 0 &&
         other.uid == geteuid();
}

void set_timeout(const loopback_socket& peer, std::chrono::seconds limit) {
  const timeval timeout{limit.count(), 0};
  for (const int option : {SO_SNDTIMEO, SO_RCVTIMEO}) {
    setsockopt(peer.descriptor(), SOL_SOCKET, option, &timeout, sizeof timeout);
  }
}

void send_message(const loopback_socket& peer, const nlohmann::json& message) {
  const auto text = message.dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
  send(peer.descriptor(), text.data(), text.size(), MSG_NOSIGNAL);
}

/// An empty object on any failure.
nlohmann::json receive_message(const loopback_socket& peer) {
  std::string text(64U << 10U, '\0');
  ssize_t size = 0;
  do {
    size = recv(peer.descriptor(), text.data(), text.size(), 0);
  } while (size < 0 && errno == EINTR);
  text.resize(std::max<ssize_t>(size, 0));
  const auto message = read_json<nlohmann::json>(text).value;
  return message.is_object() ? message : nlohmann::json::object();
}

loopback_socket connect_to_launcher(const std::string& name) {
  loopback_socket peer(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0));
  set_timeout(peer, std::chrono::seconds(10));
  if (!attach(::connect, peer, name) || !is_same_user(peer)) return {};
  return peer;
}

}  // namespace

const node_status* find_node(const cluster_status& nodes, int id) {
  const auto found = std::ranges::find(nodes, id, &node_status::id);
  return found == nodes.end() ? nullptr : &*found;
}

raft::unexpected<failure> rejected(std::string message) {
  return raft::unexpected<failure>({exit_refused, std::move(message)});
}

std::string address_of_port(int port) {
  return "127.0.0.1:" + std::to_string(port);
}

std::string name_of_directory(const std::string& path) {
  struct stat found{};  // No launcher has the name of a missing directory.
  stat(path.c_str(), &found);
  return std::to_string(found.st_dev) + '/' + std::to_string(found.st_ino);
}

loopback_socket listen_for_commands(const std::string& name) {
  loopback_socket listener(socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC | SOCK_NONBLOCK, 0));
  if (!attach(::bind, listener, name) || listen(listener.descriptor(), 16) != 0) return {};
  return listener;
}

void serve_command(const loopback_socket& listener, const command_handler& handle) {
  const loopback_socket peer(accept4(listener.descriptor(), nullptr, nullptr, SOCK_CLOEXEC));
  if (!peer || !is_same_user(peer)) return;
  set_timeout(peer, std::chrono::seconds(1));
  auto request = receive_message(peer);
  if (!request["action"].is_string() || !request["node"].is_number_integer()) return;
  const auto nodes = handle(request["action"], request["node"]);
  if (nodes) return send_message(peer, {{"nodes", *nodes}});
  send_message(peer, {{"error", nodes.error().message}});
}

std::optional<std::string> find_launcher(const std::vector<std::string>& names) {
  for (auto name : names) {
    if (name.starts_with("localhost:")) name.replace(0, name.find(':'), "127.0.0.1");
    if (connect_to_launcher(name)) return name;
  }
  return std::nullopt;
}

raft::expected<cluster_status, failure> send_command(const std::string& launcher,
                                                     const std::string& action, int node) {
  const auto peer = connect_to_launcher(launcher);
  if (!peer) return raft::unexpected<failure>({exit_unreachable, "the local cluster has stopped"});
  send_message(peer, {{"action", action}, {"node", node}});
  const auto response = receive_message(peer);
  if (response.contains("nodes")) return response.at("nodes").get<cluster_status>();
  if (response.contains("error")) return rejected(response.at("error"));
  return raft::unexpected<failure>(
      {action == "status" ? exit_unreachable : exit_outcome_unknown,
       "troupectl local does not respond; it may be starting or suspended"});
}

}  // namespace troupe::apps::local
