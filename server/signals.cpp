#include "server/signals.hpp"

#include "actors/logging.hpp"
#include "server/logging.hpp"

namespace troupe::apps {
namespace {

bool is_ignored(int signal) {
  struct sigaction now {};
  sigaction(signal, nullptr, &now);
  return now.sa_handler == SIG_IGN;
}

}  // namespace

signals::signals(bool has_log_file) : has_log_file_(has_log_file) {
  sigemptyset(&awaited_);
  sigaddset(&awaited_, SIGTERM);
  sigaddset(&awaited_, SIGINT);
  if (has_log_file || !is_ignored(SIGHUP)) sigaddset(&awaited_, SIGHUP);
  pthread_sigmask(SIG_BLOCK, &awaited_, nullptr);
  std::signal(SIGPIPE, SIG_IGN);
}

int signals::wait_for_end() const {
  for (;;) {
    int signal = 0;
    sigwait(&awaited_, &signal);
    if (signal != SIGHUP || !has_log_file_) return signal;
    reopen_log();
    actors::log_info("reopened the log file");
  }
}

}  // namespace troupe::apps
