// troupectl local: runs three nodes on this machine, as its child processes.
#include <fcntl.h>
#include <netinet/in.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <csignal>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <iostream>
#include <vector>

#include "apps/ctl/commands.hpp"

namespace troupe::apps {
namespace {

constexpr int local_node_count = 3;
constexpr std::chrono::seconds local_start_timeout{60};
constexpr std::chrono::seconds local_stop_timeout{10};
constexpr timespec local_poll_interval{0, 50'000'000};

struct local_arguments {
  std::string directory = "troupe-data";
  int http_port = 8101;
  int peer_port = 7101;
};

struct local_node {
  int id = 0;
  std::string endpoint;
  std::string log;
  pid_t pid = 0;  ///< 0 once it has exited
};

outcome local_failure(std::string message) {
  return raft::unexpected<failure>({exit_refused, std::move(message)});
}

std::string loopback_address(int port) {
  return "127.0.0.1:" + std::to_string(port);
}

/// Without this check, another cluster on these ports would pass for the new one.
outcome check_ports_free(int first, const std::string& option) {
  for (int port = first; port < first + local_node_count; ++port) {
    const sockaddr_in address{
        AF_INET, htons(static_cast<std::uint16_t>(port)), {htonl(INADDR_LOOPBACK)}, {}};
    const int probe = socket(AF_INET, SOCK_STREAM, 0);
    const int on = 1;
    setsockopt(probe, SOL_SOCKET, SO_REUSEADDR, &on, sizeof on);
    const int bound = ::bind(probe, reinterpret_cast<const sockaddr*>(&address), sizeof address);
    const int error = errno;
    close(probe);
    if (bound == 0) continue;
    return local_failure("cannot listen on " + loopback_address(port) + ": " +
                         std::strerror(error) + "; free the port, or choose another with " +
                         option);
  }
  return {};
}

std::string server_program() {
  const char* const named = std::getenv("TROUPED");
  if (named != nullptr && *named != '\0') return named;
  std::error_code unknown;  // Then the PATH is searched.
  return std::filesystem::read_symlink("/proc/self/exe", unknown).replace_filename("trouped");
}

/// Blocks and returns SIGCHLD and the signals that stop the cluster.
sigset_t block_cluster_signals() {
  sigset_t signals;
  sigemptyset(&signals);
  for (const int number : {SIGINT, SIGTERM, SIGHUP}) {
    // A signal that was ignored, as under nohup, stays ignored.
    if (std::signal(number, SIG_IGN) == SIG_IGN) continue;
    std::signal(number, SIG_DFL);
    sigaddset(&signals, number);
  }
  std::signal(SIGCHLD, SIG_DFL);
  sigaddset(&signals, SIGCHLD);
  sigprocmask(SIG_BLOCK, &signals, nullptr);
  return signals;
}

/// Returns -1 on failure. No other thread may be running.
pid_t spawn_local_node(std::vector<std::string> words, int log) {
  const pid_t parent = getpid();
  if (const pid_t child = fork(); child != 0) return child;
  // Ctrl-C reaches only troupectl. If troupectl is killed, the kernel ends the node.
  setsid();
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  if (getppid() != parent) _exit(1);
  sigset_t none;
  sigemptyset(&none);
  sigprocmask(SIG_SETMASK, &none, nullptr);
  dup2(log, STDOUT_FILENO);
  dup2(log, STDERR_FILENO);
  std::vector<char*> argv(words.size() + 1);
  std::ranges::transform(words, argv.begin(), [](std::string& word) { return word.data(); });
  execvp(argv[0], argv.data());
  dprintf(log, "cannot run %s: %s; set TROUPED to the server's path\n", argv[0],
          std::strerror(errno));
  _exit(1);
}

std::string describe_exit(const local_node& node, int status) {
  const auto name = "node " + std::to_string(node.id);
  if (WIFSIGNALED(status)) {
    return name + " was killed by signal " + std::to_string(WTERMSIG(status));
  }
  std::string last;
  std::ifstream log(node.log);
  for (std::string line; std::getline(log, line);) last = line;
  return name + " exited with code " + std::to_string(WEXITSTATUS(status)) + "; " + node.log +
         " ends with: " + last;
}

/// Stops its nodes when it is destroyed.
class local_cluster {
 public:
  local_cluster() = default;
  local_cluster(const local_cluster&) = delete;
  local_cluster& operator=(const local_cluster&) = delete;
  ~local_cluster() {
    signal_all(SIGTERM);
    const auto deadline = cluster_client::clock::now() + local_stop_timeout;
    for (reap(); is_running(); reap()) {
      // A second Ctrl-C does not wait.
      if (await_stop(&local_poll_interval) || cluster_client::clock::now() > deadline) {
        signal_all(SIGKILL);
      }
    }
  }

  outcome start(const std::string& directory, const local_arguments& given) {
    std::string members;
    for (int id = 1; id <= local_node_count; ++id) {
      if (id > 1) members += ',';
      members += std::to_string(id) + '=' + loopback_address(given.peer_port + id - 1);
    }
    for (int id = 1; id <= local_node_count; ++id) {
      const auto data = directory + "/node-" + std::to_string(id);
      local_node node{id, loopback_address(given.http_port + id - 1), data + ".log"};
      const int log = open(node.log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0644);
      if (log < 0) return local_failure("cannot write " + node.log + ": " + std::strerror(errno));
      node.pid = spawn_local_node({server_program(), "--node-id", std::to_string(id), "--members",
                                   members, "--http", node.endpoint, "--data-dir", data},
                                  log);
      const int error = errno;
      close(log);
      if (node.pid < 0) {
        return local_failure(std::string("cannot start a node: ") + std::strerror(error));
      }
      nodes_.push_back(std::move(node));
    }
    return {};
  }

  /// Waits for a signal, without limit if `limit` is null. True if it is one to stop.
  bool await_stop(const timespec* limit) const {
    const int number = sigtimedwait(&signals_, nullptr, limit);
    return number > 0 && number != SIGCHLD;
  }

  /// Describes each node that has exited since the last call.
  std::vector<std::string> reap() {
    std::vector<std::string> exits;
    for (auto& node : nodes_) {
      int status = 0;
      if (node.pid == 0 || waitpid(node.pid, &status, WNOHANG) == 0) continue;
      node.pid = 0;
      exits.push_back(describe_exit(node, status));
    }
    return exits;
  }

  [[nodiscard]] bool is_running() const {
    return std::ranges::any_of(nodes_, [](const local_node& node) { return node.pid != 0; });
  }
  [[nodiscard]] const std::vector<local_node>& nodes() const { return nodes_; }

 private:
  void signal_all(int number) const {
    for (const auto& node : nodes_) {
      if (node.pid != 0) kill(node.pid, number);
    }
  }

  sigset_t signals_ = block_cluster_signals();
  std::vector<local_node> nodes_;
};

/// Empty if every node is ready. A node that was removed from the cluster never will be.
std::string why_not_ready(const session& s, const local_cluster& cluster) {
  for (const auto& node : cluster.nodes()) {
    const auto health =
        s.client.ask(node.endpoint, {"GET", "/health/ready", {}, {}}, std::chrono::seconds(1));
    if (health &&
        (health->status == 200 || health->body.find(": removed\"") != std::string::npos)) {
      continue;
    }
    return "node " + std::to_string(node.id) + ": " +
           (health ? health->body : health.error().message) + "; see " + node.log;
  }
  return {};
}

outcome announce(const session& s, const local_cluster& cluster, const std::string& directory) {
  const auto console = "http://" + cluster.nodes().front().endpoint + '/';
  auto listed = nlohmann::json::array();
  std::string text = "The cluster is ready. Its console is at " + console + "\n\n";
  for (const auto& node : cluster.nodes()) {
    listed.push_back({{"id", node.id}, {"endpoint", node.endpoint}, {"pid", node.pid}});
    text += "  node " + std::to_string(node.id) + "  " + node.endpoint + "  pid " +
            std::to_string(node.pid) + '\n';
  }
  return report(s, {{"console", console}, {"nodes", listed}},
                text + "\nData and logs are in " + directory + ". Press Ctrl-C to stop.");
}

outcome run_local(session& s, const local_arguments& given) {
  // The nodes inherit the environment, and read this variable too.
  if (std::getenv("TROUPE_TLS_AUTHORITY") != nullptr) {
    return local_failure("a local cluster does not use TLS; unset TROUPE_TLS_AUTHORITY");
  }
  if (auto ports = check_ports_free(given.http_port, "--http-port"); !ports) return ports;
  if (auto ports = check_ports_free(given.peer_port, "--peer-port"); !ports) return ports;
  std::error_code failed;
  std::filesystem::create_directories(given.directory, failed);
  const std::string directory = failed ? "" : std::filesystem::canonical(given.directory, failed);
  if (failed) return local_failure("cannot create " + given.directory + ": " + failed.message());

  setenv("TROUPE_DEVELOPMENT", "true", 0);
  local_cluster cluster;
  if (auto started = cluster.start(directory, given); !started) return started;
  const auto deadline = cluster_client::clock::now() + local_start_timeout;
  for (;;) {
    if (cluster.await_stop(&local_poll_interval)) return {};
    const auto obstacle = why_not_ready(s, cluster);
    if (const auto exits = cluster.reap(); !exits.empty()) return local_failure(exits.front());
    if (obstacle.empty()) break;
    if (cluster_client::clock::now() < deadline) continue;
    return local_failure("not ready after " + std::to_string(local_start_timeout.count()) +
                         " s: " + obstacle);
  }
  auto announced = announce(s, cluster, directory);
  std::cout.flush();
  while (cluster.is_running()) {
    if (cluster.await_stop(nullptr)) return announced;
    for (const auto& exit : cluster.reap()) std::cerr << "troupectl: " << exit << '\n';
  }
  return local_failure("all nodes have exited");
}

}  // namespace

void add_local_command(CLI::App& app, command& selected) {
  const auto [local, arguments] = add_command(
      app, "local", "run a three-node cluster on this machine until Ctrl-C", selected, run_local);
  // The gRPC ports are 1000 above the HTTP ports.
  const CLI::Range ports(1, 64'533);
  local->add_option("--data-dir", arguments->directory,
                    "directory for data and logs, kept across restarts (default troupe-data)");
  local->add_option("--http-port", arguments->http_port, "first of 3 HTTP ports (default 8101)")
      ->check(ports);
  local->add_option("--peer-port", arguments->peer_port, "first of 3 peer ports (default 7101)")
      ->check(ports);
  local->footer(
      "Runs the trouped beside this program, or the server that TROUPED names.\n"
      "The nodes read further settings from TROUPE_ variables.\n"
      "A worker with an incompatible schema deletes its app's data, unless "
      "TROUPE_DEVELOPMENT=false.");
}

}  // namespace troupe::apps
