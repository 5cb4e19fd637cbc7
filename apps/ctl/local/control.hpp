// control: how commands reach the launcher of a local cluster. Independent of what they request.
//
// The launcher listens on abstract Unix sockets that are named after its ports and its directory.
// They vanish with it, and no other machine or web page can reach them. Each side checks that the
// other runs as the same user. A connection carries one JSON request and one JSON response.
#pragma once

#include <optional>
#include <string>
#include <vector>

#include "apps/ctl/commands.hpp"
#include "durable/testing/loopback.hpp"

namespace troupe::apps::local {

constexpr int default_http_port = 8101;

/// `killed` was requested from the launcher, and `exited` was not.
enum class process_state { running, paused, killed, exited };

struct node_status {
  int id = 0;
  std::string endpoint;
  std::string log;
  process_state state = process_state::exited;
  bool is_isolated = false;
  int exits = 0;  ///< how often it has entered the state `exited`

  [[nodiscard]] std::string name() const { return "node " + std::to_string(id); }
  [[nodiscard]] bool is_down() const { return state >= process_state::killed; }
  [[nodiscard]] bool is_disturbed() const { return state != process_state::running || is_isolated; }
};
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(node_status, id, endpoint, log, state, is_isolated, exits)

using cluster_status = std::vector<node_status>;

/// Null if the launcher did not start that node.
const node_status* find_node(const cluster_status& nodes, int id);

raft::unexpected<failure> rejected(std::string message);
std::string address_of_port(int port);

/// Launchers have this name, and the address of each of their ports.
std::string name_of_directory(const std::string& path);

/// Has no descriptor if another launcher has the name.
durable::loopback_socket listen_for_commands(const std::string& name);

using command_handler =
    std::function<raft::expected<cluster_status, failure>(const std::string& action, int node)>;
/// Serves one waiting connection, if there is any. Waits up to a second for its request.
void serve_command(const durable::loopback_socket& listener, const command_handler& handle);

/// The first of these names or endpoints that belongs to a launcher of this user.
std::optional<std::string> find_launcher(const std::vector<std::string>& names);
/// `action` is "status" or a command's name. Returns the state of the nodes afterwards.
raft::expected<cluster_status, failure> send_command(const std::string& launcher,
                                                     const std::string& action, int node = 0);

}  // namespace troupe::apps::local
