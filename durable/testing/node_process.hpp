// node_process: one child process of a test, over all its restarts. Independent of what it runs.
#pragma once

#include <sys/types.h>

#include <optional>
#include <string>
#include <vector>

namespace troupe::durable {

class node_process {
 public:
  /// The child appends its stdout and stderr to `output_path`.
  explicit node_process(std::string output_path) : output_path_(std::move(output_path)) {}
  ~node_process() { kill(); }
  node_process(const node_process&) = delete;
  node_process& operator=(const node_process&) = delete;

  /// `command` starts with the program's path. The child is killed when the calling thread ends.
  /// Throws std::system_error.
  void start(std::vector<std::string> command);
  /// Sends SIGKILL and waits.
  void kill();
  /// Sends SIGTERM and returns at once.
  void terminate() const;
  /// Sends SIGSTOP and waits until the child has stopped.
  void pause();
  void resume();
  /// If the child has ended since the last call: its exit code, or 128 plus the signal's number.
  [[nodiscard]] std::optional<int> take_exit_code();

  [[nodiscard]] bool is_running() const { return pid_ > 0; }
  [[nodiscard]] bool is_paused() const { return is_running() && is_paused_; }
  [[nodiscard]] std::string output() const;

 private:
  std::string output_path_;
  pid_t pid_ = 0;
  bool is_paused_ = false;
};

}  // namespace troupe::durable
