// page_file: a SQLite file whose pages are keys of a group's state, and the file system that opens
// it. The key "size" has the file's length. A free page has no key, so deleting shrinks the state.
#pragma once

#include <sqlite3.h>

#include <cstring>
#include <new>
#include <set>
#include <string>
#include <troupe/processor.hpp>

#include "sqlite_call.hpp"

// What one command has done to the file.
struct page_changes {
  std::set<sqlite3_int64> written_offsets;
  sqlite3_int64 added_pages = 0;  // negative if the state has shrunk
};

// SQLite allocates it, and its owner sets the pointers after opening.
struct page_file : sqlite3_file {
  static constexpr sqlite3_int64 page_bytes = 4096;

  const troupe::state_view* view;
  troupe::state_batch* batch;  // null in a query
  page_changes* changes;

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
    changes->written_offsets.insert(offset);
    if (!view->get(key_at(offset))) ++changes->added_pages;
    batch->put(key_at(offset), {static_cast<const char*>(in), page_bytes});
    if (offset + count > size()) batch->put("size", std::to_string(offset + count));
    return SQLITE_OK;
  }

  [[nodiscard]] int truncate(sqlite3_int64 end) const {
    for (auto at = end, old_end = size(); at < old_end; at += page_bytes) batch->erase(key_at(at));
    batch->put("size", std::to_string(end));
    return SQLITE_OK;
  }

  // Call it after the commit. The file's header points to a chain of trunk pages, each of which
  // lists free pages whose contents SQLite never uses (sqlite.org/fileformat2.html#the_freelist).
  // A transaction changes only the start of the chain.
  void erase_free_pages() const {
    if (changes->written_offsets.empty()) return;
    auto trunk = page_named_at(view->get(key_at(0)).value_or(""), 32);
    while (changes->written_offsets.contains(trunk)) {
      const auto list = view->get(key_at(trunk)).value_or("");
      for (sqlite3_int64 i = 0, count = number_at(list, 4); i < count; ++i) {
        const auto key = key_at(page_named_at(list, 8 + (4 * i)));
        if (!view->get(key)) continue;
        batch->erase(key);
        --changes->added_pages;
      }
      trunk = page_named_at(list, 0);
    }
  }

  static sqlite3_int64 number_at(const std::string& page, std::size_t at) {
    sqlite3_int64 number = 0;
    for (const unsigned char byte : page.substr(at, 4)) number = (number * 256) + byte;
    return number;
  }
  // The offset of that page. Page numbers start at 1, so it is negative for "none".
  static sqlite3_int64 page_named_at(const std::string& page, std::size_t at) {
    return (number_at(page, at) - 1) * page_bytes;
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
      page_file::of(file) = {{is_main ? &methods : nullptr}, nullptr, nullptr, nullptr};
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
