#include "server/signals.hpp"

#include "actors/logging.hpp"
#include "server/logging.hpp"

namespace troupe::apps {

signals::signals(bool has_log_file) : has_log_file_(has_log_file) {
  sigemptyset(&awaited_);
  sigaddset(&awaited_, SIGTERM);
  sigaddset(&awaited_, SIGINT);
  sigaddset(&awaited_, SIGHUP);
  pthread_sigmask(SIG_BLOCK, &awaited_, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
}

int signals::wait_for_end() const {
  for (;;) {
    int signal = 0;
    sigwait(&awaited_, &signal);
    if (signal != SIGHUP) return signal;
    if (has_log_file_) reopen_log();
    actors::log_info("{}", has_log_file_ ? "reopened the log file"
                                         : "ignored SIGHUP: there is no log file to reopen");
  }
}

}  // namespace troupe::apps
