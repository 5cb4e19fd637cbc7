#include "apps/simulator/nodes/machine.hpp"

#include <sys/statvfs.h>

#include <filesystem>

namespace troupe::simulated {

using std::chrono::steady_clock;
using std::chrono::system_clock;

constexpr std::uint64_t disk_bytes = std::uint64_t{1} << 40U;

steady_clock::time_point real_steady_now() asm("__real__ZNSt6chrono3_V212steady_clock3nowEv");
steady_clock::time_point steady_now() asm("__wrap__ZNSt6chrono3_V212steady_clock3nowEv");
steady_clock::time_point steady_now() {
  return running_machine != nullptr ? running_machine->steady : real_steady_now();
}

system_clock::time_point real_wall_now() asm("__real__ZNSt6chrono3_V212system_clock3nowEv");
system_clock::time_point wall_now() asm("__wrap__ZNSt6chrono3_V212system_clock3nowEv");
system_clock::time_point wall_now() {
  return running_machine != nullptr ? running_machine->wall : real_wall_now();
}

unsigned real_draw(std::random_device* from) asm("__real__ZNSt13random_device9_M_getvalEv");
unsigned draw(std::random_device* from) asm("__wrap__ZNSt13random_device9_M_getvalEv");
unsigned draw(std::random_device* from) {
  if (running_machine == nullptr) return real_draw(from);
  return static_cast<unsigned>(running_machine->random());
}

namespace {
std::uint64_t free_bytes() {
  constexpr std::uint64_t within_reserve = 8U << 20U;
  const bool is_full = running_machine != nullptr && running_machine->is_disk_full;
  return is_full ? within_reserve : disk_bytes;
}
}  // namespace

std::filesystem::space_info space(const std::filesystem::path&, std::error_code& failed) asm(
    "__wrap__ZNSt10filesystem5spaceERKNS_7__cxx114pathERSt10error_code");
std::filesystem::space_info space(const std::filesystem::path& /*path*/, std::error_code& failed) {
  failed.clear();
  return {disk_bytes, free_bytes(), free_bytes()};
}

int blocks(const char* path, struct statvfs* found) asm("__wrap_statvfs");
int blocks(const char* /*path*/, struct statvfs* found) {
  *found = {};
  found->f_frsize = 1;
  found->f_blocks = disk_bytes;
  found->f_bavail = free_bytes();
  return 0;
}

/// The small files of a data directory are real, but need not survive the real machine.
int skip_sync(int file) asm("__wrap_fsync");
int skip_sync(int /*file*/) {
  return 0;
}

}  // namespace troupe::simulated
