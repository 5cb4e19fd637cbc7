#include "http/metrics/process_figures.hpp"

#include <sys/resource.h>
#include <unistd.h>

#include <ctime>
#include <filesystem>
#include <fstream>

#include "actors/system_clock.hpp"

namespace troupe::http {

namespace {

const std::uint64_t process_started_ms = system_now_ms();

std::uint64_t count_open_files() {
  std::uint64_t count = 0;
  std::error_code failure;
  for (std::filesystem::directory_iterator at("/proc/self/fd", failure), end; at != end;
       at.increment(failure)) {
    ++count;
  }
  return count;
}

}  // namespace

std::uint64_t resident_bytes() {
  std::ifstream statm("/proc/self/statm");
  std::uint64_t all_pages = 0, resident_pages = 0;
  statm >> all_pages >> resident_pages;
  return resident_pages * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE));
}

process_figures read_process_figures() {
  rlimit files{};
  ::getrlimit(RLIMIT_NOFILE, &files);
  return {static_cast<double>(std::clock()) / CLOCKS_PER_SEC, resident_bytes(), count_open_files(),
          files.rlim_cur, process_started_ms};
}

}  // namespace troupe::http
