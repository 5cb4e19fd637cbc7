// table_types: records the row type of each table, and checks later access against it
// (docs/specification/disk-format.md#the-schema). Independent of the rows themselves.
//
// During a rolling upgrade, replicas know different fields of one row type but must write the same
// bytes. So a handler records only the type's name, which no legal change alters. The fields reach
// the shard through the log, in a row_type_command from a leader that runs the active version.
//
// Each access compares the name and then the fields, by the rules for a schema. If they differ in a
// program of the active version, the handler fails. That conflict is recorded, so that a corrected
// program fails in the same way until its own version is active. Any other program holds the entry
// back, because the other replicas may succeed, and fails a query.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "durable/encoding/row_type.hpp"
#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

/// The fields of a row type, shared by all actors of a type that use it under one table name.
struct row_type_record {
  std::uint32_t version = 0;  ///< of the program that `structs` comes from
  std::string structs{};
  std::uint32_t conflicting_version = 0;  ///< while it is active, any access fails with `conflict`
  std::string conflict{};
};

void fields(auto& f, codec::is<row_type_record> auto& m) {
  f("version", m.version);
  f("structs", m.structs, codec::as::binary{});
  f("conflicting_version", m.conflicting_version);
  f("conflict", m.conflict);
}

struct run_scope;

/// The row types that handlers have used on this replica and that the shard has not recorded. Every
/// replica collects them, because any may become the leader. Above 256 they are dropped, and return
/// with the next access.
class unrecorded_row_types {
 public:
  void add(row_type_command unrecorded);
  void remove(const row_type_command& recorded);
  /// Null if there is none.
  [[nodiscard]] std::shared_ptr<const row_type_command> first() const;

 private:
  std::map<std::string, std::shared_ptr<const row_type_command>> waiting_;
};

/// The tables that one handler has used.
class table_checks {
 public:
  /// The arguments must outlive it.
  table_checks(const run_scope& scope, const std::string& actor_type)
      : scope_(scope), actor_type_(actor_type) {}

  /// Throws handler_failure if the table has another type. Does nothing below feature level 3.
  void check(std::uint64_t tables_id, std::string_view table, const row_type& type, bool is_write);
  /// Call it after the handler, whatever it did with an exception of check(). Throws
  /// schema_conflict if other replicas may have passed the check that failed here.
  void hold_back_on_conflict() const;
  /// Records the types of the tables that were written for the first time.
  void commit(shard_write& w, std::uint64_t tables_id) const;

 private:
  struct used_table {
    std::optional<std::string> type_name{};
    bool is_new = false;
    const row_type* checked = nullptr;
  };

  void check_fields(std::string_view table, const row_type& type, const used_table& used);
  [[noreturn]] void fail(const std::string& message, bool is_same_on_all_replicas);

  const run_scope& scope_;
  const std::string& actor_type_;
  std::map<std::string, used_table, std::less<>> tables_;
  std::string conflict_;
};

/// Applies the command. One of another version, or one that a later one has overtaken, is ignored.
void record_row_type(shard_write& w, const row_type_command& sent);

}  // namespace troupe::durable
