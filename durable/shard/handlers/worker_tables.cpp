#include "durable/shard/handlers/worker_tables.hpp"

#include <algorithm>
#include <utility>

#include "durable/encoding/unknown_fields.hpp"
#include "durable/shard/types/result_check.hpp"
#include "durable/shard/types/table_history.hpp"
#include "persistence/big_endian.hpp"

namespace troupe::durable {
namespace {

/// A page ends with the row that exceeds this.
constexpr std::size_t table_page_bytes_max = std::size_t{1} << 20U;
/// The worker may need none of the changes, so they must not cost much more than a round trip.
constexpr std::size_t listed_changes_bytes_max = std::size_t{256} << 10U;

std::size_t size_of_row(const found_row& row) {
  return row.key.size() + row.value.size();
}

void scan_page(actor_tables& tables, const table_read& read, found_rows& out) {
  const bool is_reverse = read.kind == table_read_kind::scan_reverse;
  std::size_t bytes = 0;
  const auto visit = [&](std::string_view key, std::string_view value) {
    if (key < read.from || (!read.before.empty() && key >= read.before)) return false;
    out.has_more = out.rows.size() == read.limit || bytes >= table_page_bytes_max;
    if (out.has_more) return false;
    out.rows.push_back({std::string(key), std::string(value)});
    bytes += size_of_row(out.rows.back());
    return true;
  };
  tables.scan(read.table, is_reverse ? read.before : read.from, is_reverse, visit);
}

/// After going back, a worker would have no name for a later version's enum value. write_reads()
/// checks that too, but not on a node of an earlier release, which may have sent this read.
error check_rows_known(const schema& earlier, const table_read& read, const found_rows& found) {
  const auto type = find_table(earlier, read.actor.type, read.table);
  if (!type) return {};  // a cancelled turn of the later version
  for (const auto& row : found.rows) {
    if (!known_part_of(earlier, (*type)->element.front(), row.value).has_unknown_name) continue;
    return {error_code::invalid_argument,
            "version " + std::to_string(earlier.version) +
                " does not know an enum value in a row of the table " + read.table,
            {}};
  }
  return {};
}

/// `out` has the wanted row. Adds all the changed ones, or else sets `has_more`. `stamp` is that
/// of the stored rows.
void add_changes(const run_scope& scope, actor_tables& tables, std::uint64_t stamp,
                 const table_read& read, found_rows& out, std::size_t& bytes) {
  const auto since = persistence::read_big_endian<std::uint64_t>(read.from);
  const auto keys =
      scope.history->keys_between(read.table, stamp, read.stamp.value_or(stamp), since, bytes);
  if (!keys || keys->size() >= table_page_rows_max) {
    out.has_more = true;
    return;
  }
  std::size_t listed_bytes = 0;
  for (const auto& key : *keys) {
    if (key == read.keys.front()) continue;
    out.rows.push_back({key, tables.get(read.table, key).value_or("")});
    listed_bytes += size_of_row(out.rows.back());
    if (listed_bytes > listed_changes_bytes_max) break;
  }
  out.has_more = listed_bytes > listed_changes_bytes_max;
  if (!out.has_more) return;
  bytes += listed_bytes;
  out.rows.resize(1);
}

/// Adds to `bytes` what it loads beside the rows that it returns.
found_rows read_table(const run_scope& scope, const table_read& read, std::size_t& bytes) {
  auto problem = check_own_address(scope, scope.active, read.actor);
  if (problem.code != error_code::ok) return {std::move(problem)};
  if (const auto type = find_table(scope.active, read.actor.type, read.table); !type) {
    return {type.error()};
  }
  const auto tables_id = load_actor(scope.view, scope.shard, read.actor).tables_id;
  actor_tables tables(scope.view, tables_id, true);
  const auto stamp = load_tables_stamp(scope.view, tables_id);
  if (read.stamp && !scope.history->rewind(tables, read.table, stamp, *read.stamp, bytes)) {
    return {{error_code::term_mismatch, "the actor's tables have changed", {}}};
  }
  found_rows out{.count = tables.count(read.table)};
  if (read.kind == table_read_kind::changes) {
    const auto& key = read.keys.front();
    out.rows.push_back({key, tables.get(read.table, key).value_or("")});
    add_changes(scope, tables, stamp, read, out, bytes);
    return out;
  }
  if (read.kind >= table_read_kind::scan) {
    scan_page(tables, read, out);
  } else {
    for (const auto& key : read.keys) {
      auto value = tables.get(read.table, key);
      if (value && read.kind != table_read_kind::get) bytes += value->size();
      if (value) out.rows.push_back({key, read.kind == table_read_kind::get ? *value : ""});
    }
  }
  if (read.stamp && scope.earlier != nullptr && read.kind != table_read_kind::find) {
    problem = check_rows_known(*scope.earlier, read, out);
  }
  return problem.code == error_code::ok ? std::move(out) : found_rows{std::move(problem)};
}

}  // namespace

std::uint64_t tables_stamp_of(const run_scope& scope, std::string_view type,
                              const actor_record& actor) {
  if (actor.tables_id == 0) return 0;
  const auto described = scope.active.actors.find(type);
  const bool has_tables =
      described != scope.active.actors.end() && !described->second.tables.empty();
  return has_tables ? load_tables_stamp(scope.view, actor.tables_id) : 0;
}

found_tables read_tables(const run_scope& scope, const turn_search& search) {
  const auto bytes_max = search.bytes_max == 0 ? table_reads_bytes_max
                                               : std::min(search.bytes_max, table_reads_bytes_max);
  found_tables out;
  std::size_t bytes = 0;
  for (const auto& read : search.tables) {
    if (bytes >= bytes_max) {
      out.reads.push_back({{error_code::overloaded, "the response is full", {}}});
      continue;
    }
    out.reads.push_back(read_table(scope, read, bytes));
    for (const auto& row : out.reads.back().rows) bytes += size_of_row(row);
  }
  return out;
}

}  // namespace troupe::durable
