// signals: the server's signal handling. Independent of the shutdown itself.
#pragma once

#include <csignal>

namespace troupe::apps {

class signals {
 public:
  /// Create it before any thread starts, so that no other thread receives the signals. SIGHUP
  /// reopens the log file if there is one. Otherwise it stops the server like SIGTERM and SIGINT,
  /// unless the parent process ignored it, as nohup does.
  explicit signals(bool has_log_file);

  /// Blocks until a signal stops the server, and returns it.
  [[nodiscard]] int wait_for_end() const;

 private:
  bool has_log_file_;
  sigset_t awaited_{};
};

}  // namespace troupe::apps
