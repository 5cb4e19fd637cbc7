// page_file: a SQLite file whose pages are keys of a group's state, and the file system that opens
// it. The key "size" has the file's length.
#pragma once

#include <sqlite3.h>

#include <cstring>
#include <new>
#include <string>
#include <troupe/processor.hpp>

#include "sqlite_call.hpp"

// SQLite allocates it, and its owner sets the pointers after opening.
struct page_file : sqlite3_file {
  static constexpr sqlite3_int64 page_bytes = 4096;

  const troupe::state_view* view;
  troupe::state_batch* batch;  // null in a query

  static page_file& of(sqlite3_file* file) { return *static_cast<page_file*>(file); }
  static std::string key_at(sqlite3_int64 offset) {
    return "page/" + std::to_string(offset / page_bytes);
  }

  [[nodiscard]] sqlite3_int64 size() const { return std::stoll(view->get("size").value_or("0")); }

  int read(void* out, int count, sqlite3_int64 offset) const {
    const auto page = view != nullptr ? view->get(key_at(offset)) : std::nullopt;
    std::memset(out, 0, count);
    if (!page) return SQLITE_IOERR_SHORT_READ;
    page->copy(static_cast<char*>(out), count, offset % page_bytes);
    return SQLITE_OK;
  }

  int write(const void* in, int count, sqlite3_int64 offset) const {
    if (count != page_bytes || offset % page_bytes != 0) return SQLITE_IOERR_WRITE;
    batch->put(key_at(offset), {static_cast<const char*>(in), page_bytes});
    if (offset + count > size()) batch->put("size", std::to_string(offset + count));
    return SQLITE_OK;
  }

  [[nodiscard]] int truncate(sqlite3_int64 end) const {
    for (auto at = end, old_end = size(); at < old_end; at += page_bytes) batch->erase(key_at(at));
    batch->put("size", std::to_string(end));
    return SQLITE_OK;
  }
};

// An exception must not pass through SQLite, which would leak all that it has allocated.
inline int without_exception(const auto& operation) {
  try {
    return operation();
  } catch (const std::bad_alloc&) {
    sqlite_call::current().is_out_of_memory = true;
    return SQLITE_IOERR_NOMEM;
  }
}

// Sets SQLite up, and returns the name of the file system. Troupe syncs the pages and isolates the
// readers, so syncs and locks do nothing.
inline const char* page_file_system() {
  static const sqlite3_io_methods methods = [] {
    sqlite3_io_methods m{};
    m.iVersion = 1;
    m.xRead = [](auto* f, void* out, int n, auto at) {
      return without_exception([&] { return page_file::of(f).read(out, n, at); });
    };
    m.xWrite = [](auto* f, auto* in, int n, auto at) {
      return without_exception([&] { return page_file::of(f).write(in, n, at); });
    };
    m.xTruncate = [](auto* f, auto end) {
      return without_exception([&] { return page_file::of(f).truncate(end); });
    };
    m.xFileSize = [](auto* f, auto* size) {
      return without_exception([&] {
        *size = page_file::of(f).size();
        return SQLITE_OK;
      });
    };
    m.xClose = m.xDeviceCharacteristics = [](auto*) { return 0; };
    m.xSync = m.xLock = m.xUnlock = [](auto*, int) { return SQLITE_OK; };
    m.xCheckReservedLock = [](auto*, int* is_locked) { return *is_locked = 0; };
    m.xFileControl = [](auto*, int, void*) { return SQLITE_NOTFOUND; };
    m.xSectorSize = [](auto*) { return int{page_file::page_bytes}; };
    return m;
  }();
  static const char* const name = [] {
    count_sqlite_memory();
    static sqlite3_vfs system = *sqlite3_vfs_find(nullptr);
    system.zName = "troupe";
    system.szOsFile = sizeof(page_file);
    system.xOpen = [](auto*, auto, sqlite3_file* file, int flags, int* opened_as) {
      if (opened_as != nullptr) *opened_as = flags;  // or a query's file would not be read-only
      const bool is_main = (flags & SQLITE_OPEN_MAIN_DB) != 0;
      page_file::of(file) = {{is_main ? &methods : nullptr}, nullptr, nullptr};
      return is_main ? SQLITE_OK : SQLITE_CANTOPEN;
    };
    system.xAccess = [](auto*, auto, int, int* exists) { return *exists = 0; };
    system.xDelete = [](auto*, auto, int) { return SQLITE_OK; };
    static const auto read_clock = system.xCurrentTimeInt64;
    system.xCurrentTimeInt64 = [](auto* self, auto* now) {
      auto& call = sqlite_call::current();
      if (call.is_command) call.rejection = "pass the current time as a value";
      return read_clock(self, now);
    };
    // 'localtime' and 'utc' then fail, because the nodes may be in different time zones.
    sqlite3_test_control(SQLITE_TESTCTRL_LOCALTIME_FAULT, 1, nullptr);
    sqlite3_vfs_register(&system, 0);
    return system.zName;
  }();
  return name;
}
