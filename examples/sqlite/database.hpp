// database: a replicated SQLite database. A command is SQL that runs as one transaction, and a
// query is SQL that only reads. Both return their rows, with '|' between the columns.
//
// Foreign keys are enforced. Triggers, views, savepoints, JSON, full-text search, R-trees, date
// functions on given values and the pragmas that only read work as in SQLite itself, and a
// migration can set user_version. BEGIN, COMMIT, ATTACH, VACUUM and other settings are rejected,
// because a command is already one transaction, on a new connection. A command cannot use the
// time, the node's time zone, random numbers or the highest possible row ID.
#pragma once

#include <algorithm>
#include <cstdint>
#include <initializer_list>
#include <memory>
#include <string>
#include <string_view>
#include <troupe/processor.hpp>

#include "page_file.hpp"

// A command that begins with this comment is accepted at a size quota and on a full disk. The text
// cannot prove that it only deletes, as a trigger may write, so it is rejected if the state grows.
inline constexpr std::string_view shrink_mark = "/* shrink */";

// Lives for one command or query, so it caches nothing that Troupe may undo or replace. If you keep
// one for speed, at least close it after a rejection and in processor::loaded().
class connection {
 public:
  connection(const troupe::state_view& view, troupe::state_batch* batch) {
    const char* const system = page_file_system();
    call_ = {.is_command = batch != nullptr};
    const int mode = batch != nullptr ? SQLITE_OPEN_READWRITE : SQLITE_OPEN_READONLY;
    if (sqlite3_open_v2("/pages", &db_, mode, system) != SQLITE_OK) {
      sqlite3_close(db_);
      throw std::bad_alloc();
    }
    sqlite3_file* file = nullptr;
    sqlite3_file_control(db_, "main", SQLITE_FCNTL_FILE_POINTER, static_cast<void*>(&file));
    file_ = &page_file::of(file);
    file_->view = &view;
    file_->batch = batch;
    file_->changes = &changes_;
  }
  ~connection() { sqlite3_close(db_); }
  connection(const connection&) = delete;
  connection& operator=(const connection&) = delete;

  troupe::reply run(const std::string& sql) {
    if (sql.find('\0') != std::string::npos) return troupe::reply::refused("SQL has a NUL byte");
    // Changed pages stay in memory until the commit, so its limit also bounds what is written.
    auto done = execute(
        "pragma cache_spill=off; pragma journal_mode=memory; pragma temp_store=memory;"
        "pragma secure_delete=fast; pragma foreign_keys=on; begin");
    if (!done.success) return done;
    restrict();
    if (call_.is_command) make_deterministic();
    done = execute(sql.c_str());
    if (!done.success) return done;
    sqlite3_set_authorizer(db_, nullptr, nullptr);
    auto committed = execute("commit");
    if (!committed.success) return committed;
    file_->erase_free_pages();
    if (sql.starts_with(shrink_mark) && changes_.added_pages > 0) {
      return troupe::reply::refused("it is marked with /* shrink */, but makes the database grow");
    }
    return done;
  }

 private:
  static constexpr std::size_t result_bytes_max = 1'000'000;

  static bool is_one_of(const char* word, std::initializer_list<const char*> words) {
    return std::ranges::any_of(words, [&](auto* each) { return sqlite3_stricmp(word, each) == 0; });
  }

  // A pragma without a value changes no setting.
  static bool is_allowed(const char* pragma, const char* value) {
    if (value == nullptr) return true;
    if (is_one_of(pragma, {"foreign_keys"})) return is_one_of(value, {"on", "true", "yes", "1"});
    return is_one_of(pragma,
                     {"table_info", "table_xinfo", "table_list", "index_info", "index_xinfo",
                      "index_list", "foreign_key_list", "foreign_key_check", "integrity_check",
                      "quick_check", "defer_foreign_keys", "user_version", "application_id"});
  }

  void restrict() {
    const auto authorize = [](void*, int action, const char* name, const char* detail, auto, auto) {
      const bool is_denied = action == SQLITE_ATTACH || action == SQLITE_TRANSACTION ||
                             (action == SQLITE_PRAGMA && !is_allowed(name, detail)) ||
                             (action == SQLITE_FUNCTION && is_one_of(detail, {"fts3_tokenizer"}));
      return is_denied ? SQLITE_DENY : SQLITE_OK;
    };
    sqlite3_set_authorizer(db_, authorize, nullptr);
    // So that no statement can corrupt the schema or the tables behind an index.
    sqlite3_db_config(db_, SQLITE_DBCONFIG_DEFENSIVE, 1, nullptr);
    const auto count_steps = [](void*) {
      auto& call = sqlite_call::current();
      call.steps += 100;
      if (call.steps > sqlite_call::steps_max) call.rejection = "it needs over 10 million steps";
      return call.rejection != nullptr ? 1 : 0;
    };
    sqlite3_progress_handler(db_, 100, count_steps, nullptr);
  }

  // page_file_system() does the same for the time.
  void make_deterministic() {
    const auto reject = [](sqlite3_context*, int, sqlite3_value**) {
      sqlite_call::current().rejection = "pass a random number as a value";
    };
    for (const char* name : {"random", "randomblob"}) {
      sqlite3_create_function(db_, name, -1, SQLITE_UTF8, nullptr, reject, nullptr, nullptr);
    }
    const auto check_row = [](void*, int action, auto, auto, sqlite3_int64 id) {
      if (id != INT64_MAX || action == SQLITE_DELETE) return;
      sqlite_call::current().rejection = "after the highest row ID, SQLite would choose at random";
    };
    sqlite3_update_hook(db_, check_row, nullptr);
  }

  troupe::reply execute(const char* sql) {
    std::string rows;
    int code = SQLITE_OK;
    while (*sql != '\0' && code == SQLITE_OK && call_.rejection == nullptr) {
      sqlite3_stmt* prepared = nullptr;
      code = sqlite3_prepare_v2(db_, sql, -1, &prepared, &sql);
      if (prepared == nullptr) continue;  // an error or a comment
      const std::unique_ptr<sqlite3_stmt, int (*)(sqlite3_stmt*)> owner(prepared, sqlite3_finalize);
      if (call_.is_command && sqlite3_stmt_isexplain(prepared) == 1) {
        call_.rejection = "EXPLAIN shows addresses, so send it as a query";
      }
      while (call_.rejection == nullptr && sqlite3_step(prepared) == SQLITE_ROW) {
        add_row(prepared, rows);
      }
      code = sqlite3_reset(prepared);
    }
    // Troupe repeats a command that has run out of memory, but not one that is rejected.
    if (call_.is_out_of_memory) throw std::bad_alloc();
    if (call_.rejection != nullptr) return troupe::reply::refused(call_.rejection);
    if (code != SQLITE_OK) return troupe::reply::refused(sqlite3_errmsg(db_));
    return troupe::reply::ok(rows);
  }

  void add_row(sqlite3_stmt* row, std::string& rows) {
    for (int i = 0, count = sqlite3_column_count(row); i < count; ++i) {
      const auto* text = static_cast<const char*>(sqlite3_column_blob(row, i));
      const std::size_t bytes = text != nullptr ? sqlite3_column_bytes(row, i) : 0;
      if (rows.size() + bytes >= result_bytes_max) {
        call_.rejection = "its result has over 1 MB";
        return;
      }
      rows.append(std::string_view(text, bytes)).append(i + 1 < count ? "|" : "\n");
    }
  }

  sqlite_call& call_ = sqlite_call::current();
  sqlite3* db_ = nullptr;
  page_file* file_ = nullptr;
  page_changes changes_;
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
  bool frees_space(std::string_view sql) const override { return sql.starts_with(shrink_mark); }
};

inline std::shared_ptr<troupe::processor> make_database(const std::string&) {
  return std::make_shared<database>();
}
