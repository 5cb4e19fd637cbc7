// signals: the server's signal handling. Independent of the shutdown itself.
#pragma once

#include <csignal>

namespace troupe::apps {

class signals {
 public:
  /// Create it before any thread starts, so that no other thread receives the signals. SIGHUP
  /// reopens the log file if there is one, and never stops the server: log rotation sends it
  /// whatever the settings are.
  explicit signals(bool has_log_file);

  /// Blocks until a signal stops the server, and returns it.
  [[nodiscard]] int wait_for_end() const;

 private:
  bool has_log_file_;
  sigset_t awaited_{};
};

}  // namespace troupe::apps
