// sqlite_call: what a command or query has used of SQLite's memory and steps, and why it must fail.
// Both are counted and not measured, so a command reaches a limit on every replica or on none.
#pragma once

#include <sqlite3.h>

#include <algorithm>
#include <cstdlib>
#include <cstring>

// One for each thread, because SQLite gives its allocator no context.
struct sqlite_call {
  static constexpr sqlite3_int64 memory_bytes_max = 64 << 20;
  static constexpr int steps_max = 10'000'000;

  sqlite3_int64 memory_bytes = 0;
  int steps = 0;
  bool is_command = false;
  const char* rejection = nullptr;  // the same on every node
  bool is_out_of_memory = false;    // only on this node

  static sqlite_call& current() {
    thread_local sqlite_call call;
    return call;
  }
};

// Call it before any other function of SQLite. It applies to all connections of the process.
inline void count_sqlite_memory() {
  // Each block has its size in front of it, and begins as zeros, so that no page gets stray bytes.
  static constexpr auto header_of = [](void* p) { return static_cast<sqlite3_int64*>(p) - 1; };
  static sqlite3_mem_methods m{};
  m.xMalloc = [](int bytes) -> void* {
    auto& call = sqlite_call::current();
    if (call.memory_bytes + bytes > sqlite_call::memory_bytes_max) {
      call.rejection = "it needs over 64 MiB of memory, including the pages that it changes";
      return nullptr;
    }
    auto* header = static_cast<sqlite3_int64*>(std::calloc(1, sizeof(sqlite3_int64) + bytes));
    if (header == nullptr) {
      call.is_out_of_memory = true;
      return nullptr;
    }
    call.memory_bytes += * header = bytes;
    return header + 1;
  };
  m.xFree = [](void* p) {
    sqlite_call::current().memory_bytes -= *header_of(p);
    std::free(header_of(p));
  };
  m.xSize = [](void* p) { return static_cast<int>(*header_of(p)); };
  m.xRealloc = [](void* p, int bytes) {
    void* moved = m.xMalloc(bytes);
    if (moved == nullptr) return moved;
    std::memcpy(moved, p, std::min(bytes, m.xSize(p)));
    m.xFree(p);
    return moved;
  };
  m.xRoundup = [](int bytes) { return (bytes + 7) & ~7; };
  m.xInit = [](void*) { return SQLITE_OK; };
  if (sqlite3_config(SQLITE_CONFIG_MALLOC, &m) != SQLITE_OK) std::abort();
  sqlite3_config(SQLITE_CONFIG_MEMSTATUS, 0);  // which would lock a mutex in each allocation
}
