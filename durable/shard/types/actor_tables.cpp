#include "durable/shard/types/actor_tables.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "durable/shard/storage/garbage.hpp"

namespace troupe::durable {

void fields(auto& f, codec::is<table_record> auto& m) {
  f("generation", m.generation);
  f("count", m.count);
  f("uncounted_from", m.uncounted_from, codec::as::optional{codec::as::binary{}});
}

struct stamp_record {
  std::uint64_t stamp = 0;
};

void fields(auto& f, codec::is<stamp_record> auto& m) {
  f("stamp", m.stamp);
}

namespace {

/// Each write to a table from level 2 counts this many of its rows.
constexpr std::uint64_t counted_rows_per_write = 32;

/// Beside the table's type, so it is cached and deleted with that. No name has the byte ff.
std::string table_record_key(std::uint64_t tables_id, std::string_view table) {
  return row_key(row_kind::table_type, tables_id).append("\xff").append(table);
}

/// No table has an empty name, so a later generation is no part of a first one.
std::string table_prefix(std::uint64_t tables_id, std::string_view table,
                         std::uint64_t generation) {
  auto prefix = row_key(row_kind::table, tables_id);
  if (generation != 0) {
    append_sized(prefix, {});
    append_number(prefix, generation);
  }
  append_sized(prefix, table);
  return prefix;
}

}  // namespace

std::uint64_t load_tables_stamp(const state_view& view, std::uint64_t tables_id) {
  const auto row = tables_id == 0 ? std::nullopt : view.get(table_record_key(tables_id, {}));
  return row ? decode_row<stamp_record>(*row).stamp : 0;
}

void store_tables_stamp(shard_write& w, std::uint64_t tables_id, std::uint64_t stamp) {
  w.batch.put(table_record_key(tables_id, {}), encode_fields(stamp_record{stamp}));
}

actor_tables::open_table& actor_tables::open(std::string_view table) {
  if (const auto found = tables_.find(table); found != tables_.end()) return found->second;
  open_table t;
  if (tables_id_ != 0 && has_records_) {
    t.record = find_row<table_record>(view_, table_record_key(tables_id_, table))
                   .value_or(table_record{.uncounted_from = ""});
  }
  if (tables_id_ != 0) t.prefix = table_prefix(tables_id_, table, t.record.generation);
  return tables_.emplace(table, std::move(t)).first->second;
}

std::optional<std::string> actor_tables::get(std::string_view table, std::string_view key) {
  const auto& t = open(table);
  if (const auto own = t.rows.find(key); own != t.rows.end()) return own->second.value;
  return t.prefix.empty() ? std::nullopt : view_.get(t.prefix + std::string(key));
}

void actor_tables::scan(std::string_view table, std::string_view bound, bool is_reverse,
                        const row_visitor& visit) {
  const auto& t = open(table);
  std::string last(bound);
  bool has_begun = false;  // `last` has been visited
  bool is_wanted = true;
  const auto is_after = [&](std::string_view a, std::string_view b) {
    return is_reverse ? a < b : a > b;
  };
  const auto next_own_row = [&] {
    if (!is_reverse) return has_begun ? t.rows.upper_bound(last) : t.rows.lower_bound(last);
    const auto end = has_begun || !last.empty() ? t.rows.lower_bound(last) : t.rows.end();
    return end == t.rows.begin() ? t.rows.end() : std::prev(end);
  };
  const auto pass = [&](std::string_view key, std::optional<std::string_view> value) {
    last = key;
    has_begun = true;
    if (value) is_wanted = visit(last, *value);
  };
  // Looks each row up again, and copies its value, because the visitor may write.
  const auto pass_own_rows = [&](std::optional<std::string_view> until) {
    while (is_wanted) {
      const auto own = next_own_row();
      if (own == t.rows.end() || (until && is_after(own->first, *until))) return;
      const auto value = own->second.value;  // NOLINT(performance-unnecessary-copy-initialization)
      pass(own->first, value);
    }
  };
  const auto prefix = t.prefix;  // NOLINT(performance-unnecessary-copy-initialization)
  const auto pass_stored = [&](std::string_view row, std::string_view value) {
    const auto key = row.substr(prefix.size());
    pass_own_rows(key);
    if (is_wanted && !t.is_cleared && (!has_begun || is_after(key, last))) pass(key, value);
    return is_wanted && !t.is_cleared;
  };
  if (!prefix.empty() && is_reverse) {
    view_.scan_reverse(prefix, last.empty() ? std::string() : prefix + last, pass_stored);
  } else if (!prefix.empty()) {
    view_.scan(prefix, prefix + last, pass_stored);
  }
  pass_own_rows(std::nullopt);
}

void actor_tables::count_stored(open_table& t, std::uint64_t rows_max) const {
  const auto from = std::exchange(t.record.uncounted_from, std::nullopt);
  if (!from) return;
  t.is_record_changed = t.is_record_changed || !from->empty();
  view_.scan(t.prefix, t.prefix + *from, [&](std::string_view key, auto /*value*/) {
    if (rows_max-- == 0) {
      t.record.uncounted_from = key.substr(t.prefix.size());
      return false;
    }
    ++t.record.count;
    t.is_record_changed = true;
    return true;
  });
}

std::uint64_t actor_tables::count(std::string_view table) {
  auto& t = open(table);
  count_stored(t, UINT64_MAX);
  return t.record.count + static_cast<std::uint64_t>(t.added);
}

void actor_tables::clear(std::string_view table) {
  auto& t = open(table);
  t.rows.clear();
  t.added = 0;
  count_stored(t, 1);
  if (t.record.count == 0 && !t.record.uncounted_from) return;
  t = {.record = {t.record.generation + 1}, .is_record_changed = true, .is_cleared = true};
}

std::optional<std::size_t> actor_tables::written_size(std::string_view table,
                                                      std::string_view key) {
  const auto& rows = open(table).rows;
  const auto own = rows.find(key);
  if (own == rows.end()) return std::nullopt;
  return own->second.value ? own->second.value->size() : 0;
}

void actor_tables::change(std::string_view table, std::string_view key,
                          std::optional<std::string> value) {
  auto& t = open(table);
  auto own = t.rows.find(key);
  const bool is_first = own == t.rows.end();
  const bool exists = is_first ? has_records_ && get(table, key) : own->second.value.has_value();
  if (is_first) own = t.rows.emplace(key, row_change{.is_stored = exists}).first;
  t.added += (value ? 1 : 0) - (exists ? 1 : 0);
  own->second.value = std::move(value);
}

bool actor_tables::has_changes() const {
  return std::ranges::any_of(
      tables_, [](const auto& one) { return one.second.is_cleared || !one.second.rows.empty(); });
}

std::optional<replaced_rows> actor_tables::replaced(std::size_t bytes_max) const {
  replaced_rows old;
  std::size_t bytes = 0;
  for (const auto& [table, t] : tables_) {
    if (t.is_cleared) {
      old.cleared.push_back(table);
      continue;
    }
    for (const auto& [key, row] : t.rows) {
      old.rows.push_back({table, key, row.is_stored ? view_.get(t.prefix + key) : std::nullopt});
      if (const auto& value = old.rows.back().value) bytes += value->size();
      if (bytes > bytes_max) return std::nullopt;
    }
  }
  return old;
}

void actor_tables::commit_emptied(shard_write& w, std::uint64_t tables_id) {
  commit(w, tables_id);
  const auto records = row_key(row_kind::table_type, tables_id);
  w.batch.scan(records, records, [&](std::string_view key, auto /*value*/) {
    w.batch.erase(key);
    return true;
  });
}

void actor_tables::commit(shard_write& w, std::uint64_t tables_id) {
  for (auto& [table, t] : tables_) {
    auto& record = t.record;
    if (t.is_cleared) discard_rows(w, table_prefix(tables_id, table, record.generation - 1));
    if (!t.rows.empty()) count_stored(t, counted_rows_per_write);
    const auto before = record.count;
    const auto prefix = t.rows.empty() ? "" : table_prefix(tables_id, table, record.generation);
    for (const auto& [key, row] : t.rows) {
      row.value ? w.batch.put(prefix + key, *row.value) : w.batch.erase(prefix + key);
      if (record.uncounted_from && key >= *record.uncounted_from) continue;
      record.count = record.count + (row.value ? 1 : 0) - (row.is_stored ? 1 : 0);
    }
    if (has_records_ && (t.is_record_changed || record.count != before)) {
      w.batch.put(table_record_key(tables_id, table), encode_fields(record));
    }
  }
}

}  // namespace troupe::durable
