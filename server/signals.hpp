// signals: what the server does when it is signalled. Knows nothing of how it ends.
#pragma once

#include <csignal>

namespace troupe::apps {

class signals {
 public:
  /// To be made before any thread starts: only then does none of them take a signal. SIGHUP opens
  /// the log file again where there is one, else it ends the server like SIGTERM and SIGINT, unless
  /// whoever started it had it ignored, as nohup does.
  explicit signals(bool has_log_file);

  /// The signal that ends the server.
  [[nodiscard]] int wait_for_end() const;

 private:
  bool has_log_file_;
  sigset_t awaited_{};
};

}  // namespace troupe::apps
