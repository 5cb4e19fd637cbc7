#include "durable/shard/storage/garbage.hpp"

#include <string>

namespace troupe::durable {

struct discarded_rows {
  std::string prefix{};
  std::string from{};
};

void fields(auto& f, codec::is<discarded_rows> auto& m) {
  f("prefix", m.prefix, codec::as::binary{});
  f("from", m.from, codec::as::binary{});
}

namespace {

void add_garbage(shard_write& w, std::string_view value) {
  w.batch.put(row_key(row_kind::garbage, w.take_id()), value);
  ++w.record.garbage;
}

/// Deletes what the value of one garbage row names. Returns its next value; empty if it is done.
std::string delete_some(shard_write& w, std::string_view value, std::uint64_t& rows_max) {
  std::string resume;
  std::uint64_t bytes = 0;
  const auto erase = [&](std::string_view key, std::string_view row) {
    if (rows_max == 0) {
      resume = key;
      return false;
    }
    w.batch.erase(key);
    // A scan reads the values too.
    bytes += row.size();
    rows_max = bytes < w.limits.entry_written_bytes_max ? rows_max - 1 : 0;
    return true;
  };
  const bool is_at_types = value.starts_with(static_cast<char>(row_kind::table_type));
  if (!is_at_types && !value.starts_with(static_cast<char>(row_kind::table))) {
    const auto rows = decode_row<discarded_rows>(value);
    w.batch.scan(rows.prefix, rows.from, erase);
    return resume.empty() ? resume : encode_fields(discarded_rows{rows.prefix, resume});
  }
  // The value is the key at which the deletion continues: the rows, and then the tables' types.
  const auto types = row_key(row_kind::table_type, number_in(value));
  if (!is_at_types) w.batch.scan(row_key(row_kind::table, number_in(value)), value, erase);
  if (resume.empty()) w.batch.scan(types, is_at_types ? value : std::string_view(types), erase);
  return resume;
}

}  // namespace

void discard_tables(shard_write& w, std::uint64_t tables_id) {
  add_garbage(w, row_key(row_kind::table, tables_id));
}

void discard_rows(shard_write& w, std::string_view prefix) {
  add_garbage(w, encode_fields(discarded_rows{std::string(prefix)}));
}

void delete_garbage(shard_write& w, std::uint64_t rows_max) {
  if (w.record.garbage == 0 || rows_max == 0) return;
  const auto start = row_key(row_kind::garbage, w.record.first_garbage);
  w.batch.scan(row_key(row_kind::garbage), start, [&](auto key, auto value) {
    w.record.first_garbage = number_in(key);
    if (const auto rest = delete_some(w, value, rows_max); !rest.empty()) {
      w.batch.put(key, rest);
      return false;
    }
    w.batch.erase(key);
    --w.record.garbage;
    if (rows_max > 0) --rows_max;
    return rows_max > 0;
  });
}

bool has_pending_deletions(const state_view& view, const std::string& space,
                           std::uint64_t next_id) {
  bool is_found = false;
  view.scan(space + row_key(row_kind::garbage), {}, [&](std::string_view key, auto /*value*/) {
    is_found = number_in(key.substr(space.size())) < next_id;
    return false;
  });
  if (is_found) return true;
  view.scan(space + row_key(row_kind::backlog), {}, [&](auto /*key*/, std::string_view value) {
    const auto waiting = decode_row<backlog>(value);
    is_found = waiting.inbox.count > 0 && waiting.first < waiting.purged_to;
    return !is_found;
  });
  return is_found;
}

}  // namespace troupe::durable
