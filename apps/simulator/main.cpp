// troupe-simulator: a cluster in virtual time, which an SDK's test drives over standard input and
// output.
#include <spdlog/sinks/stdout_sinks.h>
#include <spdlog/spdlog.h>

#include <csignal>
#include <iostream>

#include "apps/simulator/session.hpp"

// NOLINTNEXTLINE(bugprone-exception-escape): only allocations can throw
int main(int count, char** /*words*/) {
  if (count > 1) {
    std::cerr << "troupe-simulator takes no arguments. The test kits of the SDKs start it.\n";
    return 2;
  }
  // It ends with its input, so that it removes its files also after Ctrl-C.
  for (const int signal : {SIGINT, SIGPIPE}) std::signal(signal, SIG_IGN);
  std::ios::sync_with_stdio(false);
  spdlog::set_default_logger(spdlog::stderr_logger_st("simulator"));
  troupe::simulated::session(std::cin, std::cout).serve();
  return 0;
}
