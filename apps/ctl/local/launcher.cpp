#include "apps/ctl/local/launcher.hpp"

#include <fcntl.h>
#include <poll.h>
#include <sys/file.h>
#include <sys/resource.h>
#include <sys/signalfd.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <numeric>

#include "cluster/health/shell_word.hpp"
#include "codec/status_texts.hpp"

namespace troupe::apps::local {
namespace {

constexpr std::chrono::seconds start_timeout{60};
constexpr std::chrono::seconds stop_timeout{10};
constexpr int start_poll_ms = 50;

/// Blocks SIGCHLD and the signals that stop the cluster, and returns a descriptor for them.
int open_signals() {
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
  const int descriptor = signalfd(-1, &signals, SFD_CLOEXEC | SFD_NONBLOCK);
  if (descriptor < 0) throw std::system_error(errno, std::generic_category(), "signalfd");
  return descriptor;
}

/// The relay needs two descriptors for each native client.
void raise_descriptor_limit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

/// The initial members, and if wanted the further nodes whose data no running process uses.
std::vector<int> nodes_to_start(const cluster_layout& layout) {
  std::vector<int> ids(layout.node_count);
  std::iota(ids.begin(), ids.end(), 1);
  if (!layout.starts_joined_nodes) return ids;
  const int id_max = 65'536 - std::max(layout.http_port, layout.peer_port);
  std::error_code missing;
  for (const auto& entry : std::filesystem::directory_iterator(layout.directory, missing)) {
    const std::string name = entry.path().filename();
    const auto id = std::strtol(name.c_str() + (name.find('-') + 1), nullptr, 10);
    if (name != "node-" + std::to_string(id) || id <= layout.node_count || id > id_max) continue;
    if (!std::filesystem::exists(entry.path() / "identity", missing)) continue;
    const durable::loopback_socket lock(
        open((entry.path() / "lock").c_str(), O_RDONLY | O_CLOEXEC));
    if (!lock || flock(lock.descriptor(), LOCK_EX | LOCK_NB) == 0) {
      ids.push_back(static_cast<int>(id));
    }
  }
  return ids;
}

/// Stops its nodes when it is destroyed.
class running_launcher {
 public:
  running_launcher(const session& s, const cluster_layout& layout, const std::vector<int>& ids)
      : session_(s), layout_(layout), nodes_(layout, ids) {}
  running_launcher(const running_launcher&) = delete;
  running_launcher& operator=(const running_launcher&) = delete;
  ~running_launcher() {
    listeners_.clear();
    nodes_.stop_all(SIGTERM);
    const auto deadline = cluster_client::clock::now() + stop_timeout;
    // A paused node must continue in order to stop. A second Ctrl-C does not wait.
    for (int signal = SIGCONT; nodes_.stop_all(signal);) {
      if (await_stop(start_poll_ms) || cluster_client::clock::now() > deadline) signal = SIGKILL;
    }
  }

  outcome run() {
    if (auto listening = open_listeners(); !listening) return listening;
    if (auto stored = remember_node_count(layout_); !stored) return stored;
    if (auto started = nodes_.apply("heal", 0); !started) return started;
    const auto deadline = cluster_client::clock::now() + start_timeout;
    for (;;) {
      if (await_stop(start_poll_ms)) return {};
      const auto obstacle = why_not_ready();
      if (const auto exits = nodes_.reap(); !exits.empty()) return rejected(exits.front());
      if (obstacle.empty()) break;
      if (cluster_client::clock::now() < deadline) continue;
      return rejected("not ready after " + std::to_string(start_timeout.count()) +
                      " s: " + obstacle);
    }
    if (auto stored = remember_program(layout_); !stored) return stored;
    announce();
    const auto has_exited = [](const auto& node) { return node.state == process_state::exited; };
    while (!std::ranges::all_of(nodes_.status(), has_exited)) {
      if (await_stop(-1, listeners_)) return {};
      for (const auto& exit : nodes_.reap()) std::cerr << "troupectl: " + exit + '\n';
      serve_commands();
    }
    return rejected("all nodes have exited");
  }

 private:
  /// Commands that arrive before the cluster is ready wait at these sockets.
  outcome open_listeners() {
    if (!listeners_.emplace_back(listen_for_commands(name_of_directory(layout_.directory)))) {
      return rejected("another trouped uses " + layout_.directory + "; choose another --data-dir");
    }
    for (const auto& node : nodes_.status()) {
      for (const auto& name : {node.endpoint, address_of_port(layout_.peer_port + node.id - 1)}) {
        if (listeners_.emplace_back(listen_for_commands(name))) continue;
        return rejected("a local node already has " + name +
                        "; choose other ports with --http-port and --peer-port");
      }
    }
    return {};
  }

  /// Waits for a signal or a connection, without limit if `timeout_ms` is -1. True for a signal to
  /// stop.
  bool await_stop(int timeout_ms, const std::vector<durable::loopback_socket>& listeners = {}) {
    std::vector<pollfd> watched{{signals_.descriptor(), POLLIN, 0}};
    for (const auto& listener : listeners) watched.push_back({listener.descriptor(), POLLIN, 0});
    poll(watched.data(), watched.size(), timeout_ms);
    signalfd_siginfo signal{};
    return read(signals_.descriptor(), &signal, sizeof signal) > 0 && signal.ssi_signo != SIGCHLD;
  }

  void serve_commands() {
    const auto handle = [this](const std::string& action,
                               int id) -> raft::expected<cluster_status, failure> {
      if (auto done = nodes_.apply(action, id); !done) return raft::unexpected(done.error());
      return nodes_.status();
    };
    for (const auto& listener : listeners_) serve_command(listener, handle);
  }

  [[nodiscard]] std::string why_not_ready() const {
    for (const auto& node : nodes_.status()) {
      if (auto found = readiness_of(session_, node); !found.obstacle.empty()) return found.obstacle;
    }
    return {};
  }

  /// scripts/cluster.sh reads this text.
  void announce() const {
    const auto console = "http://" + address_of_port(layout_.http_port) + '/';
    auto listed = nlohmann::json::array();
    std::string text = "The cluster is ready. Its console is at " + console + "\n\n";
    std::string endpoints;
    for (const auto& node : nodes_.status()) {
      const auto pid = nodes_.pid_of(node.id);
      listed.push_back({{"id", node.id}, {"endpoint", node.endpoint}, {"pid", pid}});
      text += "  " + node.name() + "  " + node.endpoint + "  pid " + std::to_string(pid) + '\n';
      endpoints += (endpoints.empty() ? "" : ",") + node.endpoint;
    }
    if (layout_.source == program_source::option) {
      text += "\nThe nodes run " + health::shell_word(layout_.program);
    }
    if (layout_.node_count != default_node_count) {
      text += "\nTo use exactly these nodes: export TROUPE_ENDPOINTS=" + endpoints;
    }
    text += "\nData and logs are in " + layout_.directory + ". Press Ctrl-C to stop.";
    static_cast<void>(report(session_, {{"console", console}, {"nodes", listed}}, text));
    std::cout.flush();
  }

  const session& session_;
  const cluster_layout& layout_;
  durable::loopback_socket signals_{
      open_signals()};  ///< first: the relay's thread inherits the mask
  node_processes nodes_;
  std::vector<durable::loopback_socket> listeners_;
};

}  // namespace

readiness readiness_of(const session& s, const node_status& node) {
  const auto health =
      s.client.ask(node.endpoint, {"GET", "/health/ready", {}, {}}, std::chrono::seconds(1));
  if (health && health->status == 200) return {};
  if (health && health->body.find(std::string(codec::removed_mark) + '"') != std::string::npos) {
    return {{}, true};
  }
  return {node.name() + ": " + (health ? health->body : health.error().message) + "; see " +
          node.log};
}

outcome run_launcher(const session& s, cluster_layout layout, const remembered_options& given) {
  // The nodes inherit the environment, and read this variable too.
  if (std::getenv("TROUPE_TLS_AUTHORITY") != nullptr) {
    return rejected("a local cluster does not use TLS; unset TROUPE_TLS_AUTHORITY");
  }
  if (auto completed = complete_layout(layout, given); !completed) return completed;
  if (std::abs(layout.http_port - layout.peer_port) < layout.node_count) {
    return rejected("--http-port " + std::to_string(layout.http_port) + " and --peer-port " +
                    std::to_string(layout.peer_port) + " overlap; choose ports at least " +
                    std::to_string(layout.node_count) + " apart");
  }
  const auto ids = nodes_to_start(layout);
  for (const int id : ids) {
    if (auto ports = check_ports_free(layout, id); !ports) return ports;
  }
  std::error_code failed;
  std::filesystem::create_directories(layout.directory, failed);
  if (failed) return rejected("cannot create " + layout.directory + ": " + failed.message());

  setenv("TROUPE_DEVELOPMENT", "true", 0);
  // Alone, these two are for `user first-admin` on another cluster, and would stop the nodes.
  if (std::ranges::none_of(std::array{"TROUPE_AUTH", "TROUPE_AUTH_TOKEN_KEY", "TROUPE_CONFIG"},
                           [](const char* name) { return std::getenv(name) != nullptr; })) {
    unsetenv("TROUPE_AUTH_IDENTITY_KEY");
    unsetenv("TROUPE_AUTH_IDENTITY_VALUE");
  }
  raise_descriptor_limit();
  try {
    layout.directory = std::filesystem::canonical(layout.directory);
    return running_launcher(s, layout, ids).run();
  } catch (const std::system_error& error) {
    return rejected(error.what());
  }
}

}  // namespace troupe::apps::local
