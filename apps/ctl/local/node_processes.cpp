#include "apps/ctl/local/node_processes.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <csignal>
#include <cstring>
#include <fstream>

namespace troupe::apps::local {
namespace {

/// Returns once the child runs the program, and therefore has its own process group.
raft::expected<pid_t, failure> spawn_node(std::vector<std::string> words, int log) {
  std::vector<char*> argv(words.size() + 1);
  std::ranges::transform(words, argv.begin(), [](std::string& word) { return word.data(); });
  const pid_t parent = getpid();
  std::array<int, 2> errors{-1, -1};
  const pid_t pid = pipe2(errors.data(), O_CLOEXEC) == 0 ? fork() : -1;
  int error = errno;
  if (pid == 0) {
    // The relay's thread may hold locks, so only system calls are safe here.
    // Ctrl-C reaches only troupectl. If troupectl is killed, the kernel ends the node.
    setsid();
    prctl(PR_SET_PDEATHSIG, SIGKILL);
    if (getppid() != parent) _exit(1);
    sigset_t none;
    sigemptyset(&none);
    sigprocmask(SIG_SETMASK, &none, nullptr);
    dup2(log, STDOUT_FILENO);
    dup2(log, STDERR_FILENO);
    execvp(argv[0], argv.data());
    error = errno;
    [[maybe_unused]] const auto written = write(errors[1], &error, sizeof error);
    _exit(1);
  }
  close(errors[1]);
  const bool has_started = pid > 0 && read(errors[0], &error, sizeof error) == 0;
  close(errors[0]);
  if (has_started) return pid;
  if (pid > 0) waitpid(pid, nullptr, 0);
  return rejected("cannot run " + words[0] + ": " + std::strerror(error) +
                  "; give the server's path to --program, or set TROUPED");
}

}  // namespace

outcome check_ports_free(const cluster_layout& layout, int id) {
  for (const auto& [first, option] :
       {std::pair(layout.http_port, "--http-port"), std::pair(layout.peer_port, "--peer-port")}) {
    try {
      durable::loopback_socket::reserve(static_cast<std::uint16_t>(first + id - 1));
    } catch (const std::system_error& busy) {
      return rejected("cannot listen on " + address_of_port(first + id - 1) + ": " +
                      busy.code().message() + "; free the port, or choose another with " + option);
    }
  }
  return {};
}

node_processes::node_processes(cluster_layout layout, const std::vector<int>& ids)
    : layout_(std::move(layout)) {
  // A server whose script has ended becomes our child, so that we can wait for it.
  prctl(PR_SET_CHILD_SUBREAPER, 1);
  for (const int id : ids) {
    auto& node = nodes_[id];
    node.id = id;
    node.endpoint = address_of_port(layout_.http_port + id - 1);
    node.log = layout_.directory + "/node-" + std::to_string(id) + ".log";
  }
}

std::vector<std::string> node_processes::command_of(const child& node) const {
  std::string members;
  for (const auto& [id, other] : nodes_) {
    if (id > layout_.node_count && id != node.id) continue;
    if (!members.empty()) members += ',';
    members += std::to_string(id) + '=' + address_of_port(layout_.peer_port + id - 1);
  }
  const auto id = std::to_string(node.id);
  std::vector<std::string> words{layout_.program, "--node-id", id, "--members", members};
  words.insert(words.end(), {"--http", node.endpoint});
  words.insert(words.end(), {"--data-dir", layout_.directory + "/node-" + id});
  words.insert(words.end(), {"--listen", node.private_port.address()});
  if (node.id > layout_.node_count) words.emplace_back("--join");
  return words;
}

std::string node_processes::describe_exit(const child& node, const siginfo_t& exit) const {
  const auto number = std::to_string(exit.si_status);
  if (exit.si_code != CLD_EXITED) return node.name() + " was killed by signal " + number;
  std::string last;
  std::ifstream log(node.log);
  log.seekg(node.log_start);
  for (std::string line; std::getline(log, line);) {
    if (!line.empty()) last = line;
  }
  const auto exited = node.name() + " exited with code " + number;
  if (last.empty()) {
    return exited + " and no output; check that " + layout_.program +
           " is a server that calls troupe::server::run()";
  }
  // The node knows neither of the two ways to choose a program.
  const bool needs_other_program = last.find("but this program runs") != std::string::npos;
  return exited + "; " + node.log + " ends with: " + last +
         (needs_other_program ? "; name that program with --program or TROUPED" : "");
}

outcome node_processes::start(child& node) {
  if (auto ports = check_ports_free(layout_, node.id); !ports) return ports;
  const durable::loopback_socket log(
      open(node.log.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0640));
  if (!log) return rejected("cannot write " + node.log + ": " + std::strerror(errno));
  node.log_start = lseek(log.descriptor(), 0, SEEK_END);
  const auto pid = spawn_node(command_of(node), log.descriptor());
  if (!pid) return raft::unexpected(pid.error());
  node.pid = *pid;
  node.state = process_state::running;
  try {
    relay_.open(node.id, static_cast<std::uint16_t>(layout_.peer_port + node.id - 1),
                node.private_port.port());
  } catch (const std::system_error& busy) {
    end(node, process_state::killed);
    return rejected(node.name() + ": " + busy.what());
  }
  return {};
}

void node_processes::end(child& node, process_state how) {
  if (node.pid == 0) return;
  kill(-node.pid, SIGKILL);
  relay_.close(node.id);
  while (waitpid(-node.pid, nullptr, 0) > 0) {
  }
  node.pid = 0;
  node.state = how;
}

void node_processes::set_paused(child& node, bool is_paused) {
  if (node.pid == 0) return;
  kill(-node.pid, is_paused ? SIGSTOP : SIGCONT);
  node.state = is_paused ? process_state::paused : process_state::running;
}

void node_processes::update_links() {
  for (const auto& [id, node] : nodes_) {
    for (const auto& [peer, other] : nodes_) {
      if (id < peer) relay_.set_link(id, peer, node.is_isolated || other.is_isolated);
    }
  }
}

outcome node_processes::heal() {
  for (auto& [id, node] : nodes_) {
    node.is_isolated = false;
    set_paused(node, false);
  }
  update_links();
  outcome all;
  for (auto& [id, node] : nodes_) {
    if (!node.is_down()) continue;
    if (auto started = start(node); !started) all = std::move(started);
  }
  return all;
}

outcome node_processes::apply(const std::string& action, int id) {
  if (action == "status") return {};
  if (action == "heal") return heal();
  if (!nodes_.contains(id)) return rejected("the launcher has no node " + std::to_string(id));
  auto& node = nodes_.at(id);
  if (action == "restart") {
    end(node, process_state::killed);
    return start(node);
  }
  if (node.is_down()) return rejected(node.name() + " is down; restart it first");
  if (action == "kill") {
    end(node, process_state::killed);
  } else if (action == "pause" || action == "resume") {
    set_paused(node, action == "pause");
  } else if (action == "isolate") {
    node.is_isolated = nodes_.size() > 1;
    update_links();
  } else {
    return rejected("the launcher cannot " + action + "; start it with this troupectl");
  }
  return {};
}

std::vector<std::string> node_processes::reap() {
  std::vector<std::string> exits;
  for (auto& [id, node] : nodes_) {
    if (node.pid == 0) continue;
    siginfo_t change{};
    // Until end() collects the process, no other can get its ID.
    waitid(P_PID, node.pid, &change, WEXITED | WSTOPPED | WCONTINUED | WNOHANG | WNOWAIT);
    if (change.si_pid == 0) continue;
    if (change.si_code == CLD_STOPPED || change.si_code == CLD_CONTINUED) {
      node.state = change.si_code == CLD_STOPPED ? process_state::paused : process_state::running;
      waitid(P_PID, node.pid, &change,
             (change.si_code == CLD_STOPPED ? WSTOPPED : WCONTINUED) | WNOHANG);
      continue;
    }
    end(node, process_state::exited);
    ++node.exits;
    exits.push_back(describe_exit(node, change));
  }
  return exits;
}

bool node_processes::stop_all(int signal) {
  bool is_any_left = false;
  for (auto& [id, node] : nodes_) {
    if (node.pid == 0) continue;
    kill(-node.pid, signal);
    pid_t ended = 0;
    while ((ended = waitpid(-node.pid, nullptr, WNOHANG)) > 0) {
    }
    if (ended < 0) node.pid = 0;
    is_any_left = is_any_left || ended == 0;
  }
  return is_any_left;
}

cluster_status node_processes::status() const {
  cluster_status all;
  for (const auto& [id, node] : nodes_) all.push_back(node);
  return all;
}

}  // namespace troupe::apps::local
