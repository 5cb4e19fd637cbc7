// database: a replicated SQLite database. A command is SQL that runs as one transaction, and a
// query is SQL that only reads. Both return their rows, with '|' between the columns.
#pragma once

#include <memory>
#include <string>
#include <troupe/processor.hpp>

#include "page_file.hpp"

// Lives for one command or query, so it caches nothing that Troupe may undo or replace.
class connection {
 public:
  connection(const troupe::state_view& view, troupe::state_batch* batch) {
    const int mode = batch != nullptr ? SQLITE_OPEN_READWRITE : SQLITE_OPEN_READONLY;
    // Troupe repeats a command that has run out of memory, but not one that is refused.
    if (sqlite3_open_v2("/pages", &db_, mode, page_file_system()) != SQLITE_OK) {
      sqlite3_close(db_);
      throw std::bad_alloc();
    }
    sqlite3_file* file = nullptr;
    sqlite3_file_control(db_, "main", SQLITE_FCNTL_FILE_POINTER, static_cast<void*>(&file));
    page_file::of(file).view = &view;
    page_file::of(file).batch = batch;
  }
  ~connection() { sqlite3_close(db_); }
  connection(const connection&) = delete;
  connection& operator=(const connection&) = delete;

  troupe::reply run(const std::string& sql) {
    if (sql.find('\0') != std::string::npos) return troupe::reply::refused("SQL has a NUL byte");
    auto done = execute("pragma journal_mode=memory; pragma temp_store=memory; begin");
    if (!done.success) return done;
    restrict();
    done = execute(sql);
    if (!done.success) return done;
    sqlite3_set_authorizer(db_, nullptr, nullptr);
    const auto committed = execute("commit");
    return committed.success ? done : committed;
  }

 private:
  void restrict() {
    const auto reject = [](sqlite3_context* call, int, sqlite3_value**) {
      sqlite3_result_error(call, "pass the time or a random number as a value", -1);
    };
    for (const char* name :
         {"random", "randomblob", "date", "time", "datetime", "julianday", "unixepoch", "strftime",
          "timediff", "current_date", "current_time", "current_timestamp"}) {
      check(sqlite3_create_function(db_, name, -1, SQLITE_UTF8, nullptr, reject, nullptr, nullptr));
    }
    const auto authorize = [](void*, int action, const char* name, auto, auto, auto) {
      const bool is_setting = action == SQLITE_PRAGMA && sqlite3_stricmp(name, "integrity_check");
      const bool is_denied = is_setting || action == SQLITE_ATTACH || action == SQLITE_TRANSACTION;
      return is_denied ? SQLITE_DENY : SQLITE_OK;
    };
    sqlite3_set_authorizer(db_, authorize, nullptr);
    // A limit in steps, unlike one in time, ends a statement at the same place on every node.
    const auto interrupt = [](void*) { return 1; };
    sqlite3_progress_handler(db_, 10'000'000, interrupt, nullptr);
  }

  troupe::reply execute(const std::string& sql) {
    const auto add_row = [](void* out, int count, char** values, char**) {
      auto& rows = *static_cast<std::string*>(out);
      for (int i = 0; i < count; ++i) {
        rows.append(values[i] != nullptr ? values[i] : "").append(i + 1 < count ? "|" : "\n");
      }
      return rows.size() > 1'000'000 ? 1 : 0;
    };
    std::string rows;
    const int code = check(sqlite3_exec(db_, sql.c_str(), add_row, &rows, nullptr));
    return code == SQLITE_OK ? troupe::reply::ok(rows)
                             : troupe::reply::refused(sqlite3_errmsg(db_));
  }

  static int check(int code) { return code == SQLITE_NOMEM ? throw std::bad_alloc() : code; }

  sqlite3* db_ = nullptr;
};

class database : public troupe::processor {
 public:
  troupe::reply apply(const troupe::command& c, troupe::state_batch& batch) override {
    return connection(batch, &batch).run(std::string(c.data.view()));
  }
  troupe::reply query(std::string_view sql, const troupe::state_view& view) const override {
    return connection(view, nullptr).run(std::string(sql));
  }
  bool query_may_scan(std::string_view) const override { return true; }
};

inline std::shared_ptr<troupe::processor> make_database(const std::string&) {
  return std::make_shared<database>();
}
