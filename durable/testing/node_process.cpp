#include "durable/testing/node_process.hpp"

#include <fcntl.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <fstream>
#include <iterator>
#include <system_error>

namespace troupe::durable {

void node_process::start(std::vector<std::string> command) {
  std::vector<char*> arguments;
  arguments.reserve(command.size() + 1);
  for (auto& word : command) arguments.push_back(word.data());
  arguments.push_back(nullptr);
  const pid_t parent = getpid();
  const pid_t child = fork();
  if (child < 0) throw std::system_error(errno, std::generic_category(), "cannot start a node");
  if (child > 0) {
    pid_ = child;
    is_paused_ = false;
    return;
  }
  // Other threads may hold locks, so only system calls are safe from here on.
  prctl(PR_SET_PDEATHSIG, SIGKILL);
  const int output = open(output_path_.c_str(), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  if (getppid() == parent && dup2(output, STDOUT_FILENO) >= 0 && dup2(output, STDERR_FILENO) >= 0) {
    execv(arguments[0], arguments.data());
  }
  _exit(127);
}

void node_process::kill() {
  if (!is_running()) return;
  ::kill(pid_, SIGKILL);
  while (waitpid(pid_, nullptr, 0) < 0 && errno == EINTR) {
  }
  pid_ = 0;
}

void node_process::terminate() const {
  if (is_running()) ::kill(pid_, SIGTERM);
}

void node_process::pause() {
  if (!is_running() || is_paused_) return;
  ::kill(pid_, SIGSTOP);
  // WNOWAIT leaves an exit for take_exit_code().
  siginfo_t changed{};
  while (waitid(P_PID, pid_, &changed, WSTOPPED | WEXITED | WNOWAIT) < 0 && errno == EINTR) {
  }
  is_paused_ = true;
}

void node_process::resume() {
  if (is_paused()) ::kill(pid_, SIGCONT);
  is_paused_ = false;
}

std::optional<int> node_process::take_exit_code() {
  int status = 0;
  if (!is_running() || waitpid(pid_, &status, WNOHANG) != pid_) return std::nullopt;
  pid_ = 0;
  return WIFEXITED(status) ? WEXITSTATUS(status) : 128 + WTERMSIG(status);
}

std::string node_process::output() const {
  std::ifstream file(output_path_);
  return {std::istreambuf_iterator<char>(file), std::istreambuf_iterator<char>()};
}

}  // namespace troupe::durable
