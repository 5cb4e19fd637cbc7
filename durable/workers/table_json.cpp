#include "durable/workers/table_json.hpp"

#include <algorithm>
#include <charconv>
#include <set>

#include "durable/app_definition.hpp"
#include "durable/encoding/unknown_fields.hpp"
#include "durable/encoding/worker_json.hpp"
#include "durable/shard/storage/rows.hpp"
#include "durable/shard/types/result_check.hpp"
#include "durable/workers/member_writer.hpp"
#include "persistence/big_endian.hpp"

namespace troupe::durable {
namespace {

constexpr std::size_t reads_body_bytes_max = std::size_t{8} << 20U;
/// Flipped in a key, so that negative numbers come first.
constexpr std::uint64_t key_sign_bit = std::uint64_t{1} << 63U;

template <class Integer>
std::optional<Integer> whole_number_in(std::string_view text, int base) {
  const auto* const begin = std::to_address(text.begin());
  const auto* const end = begin + text.size();
  Integer number = 0;
  const auto [rest, problem] = std::from_chars(begin, end, number, base);
  return problem == std::errc() && rest == end ? std::optional(number) : std::nullopt;
}

/// The key that follows this one directly.
std::string key_after(std::string key) {
  key += '\0';
  return key;
}

/// UTF-8 has no byte ff, so the last one can be raised.
std::string key_after_prefix(std::string prefix) {
  ++prefix.back();
  return prefix;
}

void read_range(const json_object& in, const schema_type& table, table_read& out) {
  const auto has = [&](const char* name) { return in.find(name) != nullptr; };
  out.kind = in.flag("reverse") ? table_read_kind::scan_reverse : table_read_kind::scan;
  out.limit =
      static_cast<std::uint32_t>(in.number("limit", 1, table_page_rows_max, table_page_rows_max));
  if (has("start")) out.from = row_key_in(in, "start", table);
  if (has("after")) out.from = std::max(out.from, key_after(row_key_in(in, "after", table)));
  if (has("before")) {
    out.before = row_key_in(in, "before", table);
    if (out.before.empty()) out.from = out.before = key_after({});  // no key is before ""
  }
  if (!has("prefix")) return;
  if (!table.key.empty()) in.fail("prefix", "is only for string keys");
  const auto prefix = row_key_in(in, "prefix", table);
  if (prefix.empty()) return;
  const auto end = key_after_prefix(prefix);
  out.from = std::max(out.from, prefix);
  out.before = out.before.empty() ? end : std::min(out.before, end);
}

std::string row_key_of(const nlohmann::json* given, const json_object& in, std::string_view name,
                       const schema_type& table) {
  if (table.key.empty()) {
    const auto* const text = given == nullptr ? nullptr : given->get_ptr<const std::string*>();
    if (text != nullptr && text->size() <= row_key_bytes_max) return *text;
    in.fail(name, "must be a string of at most " + std::to_string(row_key_bytes_max) + " bytes");
  }
  std::optional<std::int64_t> number;
  if (given != nullptr && (given->is_string() || given->is_number_integer())) {
    number = whole_number_in<std::int64_t>(
        given->is_string() ? given->get<std::string>() : given->dump(), 10);
  }
  if (!number) in.fail(name, "must be an int64");
  std::string key;
  append_number(key, static_cast<std::uint64_t>(*number) ^ key_sign_bit);
  return key;
}

std::uint64_t stamp_in(const json_object& in, const char* name) {
  const auto stamp = whole_number_in<std::uint64_t>(in.text(name), 16);
  if (!stamp) in.fail(name, "is not that of a turn");
  return *stamp;
}

table_read table_read_in(const json_object& in, const schema& active) {
  table_read out{.actor = {in.text("type"), in.text("key")}, .table = in.text("table")};
  const auto table = find_table(active, out.actor.type, out.table);
  if (!table) in.fail({}, table.error().message);
  out.stamp = stamp_in(in, "stamp");
  const auto& verb = in.text("do");
  if (verb == "get") {
    in.allow({"do", "type", "key", "stamp", "table", "row"});
    out.kind = table_read_kind::get;
    out.keys.push_back(row_key_in(in, "row", **table));
  } else if (verb == "changes") {
    in.allow({"do", "type", "key", "stamp", "table", "row", "since"});
    out.kind = table_read_kind::changes;
    out.keys.push_back(row_key_in(in, "row", **table));
    const auto since = stamp_in(in, "since");
    // Every actor begins at 0, so anyone could list the keys of its erased rows.
    if (since == 0 || out.stamp == 0U) in.fail({}, "no turn has the stamp 0");
    append_number(out.from, since);
  } else if (verb == "count") {
    in.allow({"do", "type", "key", "stamp", "table", "rows"});
    out.kind = table_read_kind::find;
    for (const auto& one : in.list("rows", table_page_rows_max)) {
      out.keys.push_back(row_key_of(&one, in, "rows", **table));
    }
  } else if (verb == "scan") {
    in.allow({"do", "type", "key", "stamp", "table", "start", "after", "before", "prefix",
              "reverse", "limit"});
    read_range(in, **table, out);
  } else {
    in.fail("do", "must be get, changes, count or scan");
  }
  return out;
}

void append_row_key(std::string& out, const schema_type& table, std::string_view key,
                    int64_form wide) {
  if (table.key.empty()) return append_text(out, key);
  constexpr std::int64_t exact_max = (std::int64_t{1} << 53U) - 1;
  const auto number =
      static_cast<std::int64_t>(persistence::read_big_endian<std::uint64_t>(key, 0) ^ key_sign_bit);
  const bool is_text = wide == int64_form::string || number > exact_max || number < -exact_max;
  is_text ? append_text(out, std::to_string(number)) : void(out += std::to_string(number));
}

/// Ends the page early once `out` is too long. `convert` returns a value's JSON.
template <class Convert>
void append_rows(std::string& out, const schema& active, const table_read& read,
                 const found_rows& found, int64_form wide, const Convert& convert) {
  const auto& table = **find_table(active, read.actor.type, read.table);
  out.append(R"({"count":)").append(std::to_string(found.count)).append(R"(,"rows":[)");
  bool has_more = found.has_more;
  for (const auto& row : found.rows) {
    const bool is_first = &row == &found.rows.front();
    if (!is_first && read.kind >= table_read_kind::scan && out.size() > json_output_bytes_max) {
      has_more = true;
      break;
    }
    std::string value;  // none after a find, or for a changed row that does not exist
    try {
      if (!row.value.empty()) value = convert(table.element.front(), row.value);
    } catch (const bad_member&) {
      if (is_first || read.kind != table_read_kind::changes) throw;
      has_more = true;  // the handler has not asked for this row
      break;
    }
    append_row_key(out.append(is_first ? "[" : ",["), table, row.key, wide);
    if (!value.empty()) out.append(1, ',').append(value);
    out += ']';
  }
  out.append(R"(],"more":)").append(has_more ? "true}" : "false}");
}

bool contains_enum(const schema& active, const schema_type& type,
                   std::set<std::string_view>& seen) {
  const auto is_in = [&](const schema_type& inner) { return contains_enum(active, inner, seen); };
  if (type.kind != type_kind::structure) {
    return !type.names.empty() || std::ranges::any_of(type.element, is_in);
  }
  return seen.insert(type.name).second &&
         std::ranges::any_of(active.structs.at(type.name),
                             [&](const auto& field) { return is_in(field.second.type); });
}

/// A worker caches the result, so only its own schema decides whether it can read a row. The
/// replica may have another active version than the one that has read the turn.
void append_worker_rows(std::string& out, const schema& active, const table_read& read,
                        const found_rows& found, fidelity detail) {
  std::set<std::string_view> seen;
  const bool has_enum =
      contains_enum(active, **find_table(active, read.actor.type, read.table), seen);
  const auto convert = [&](const schema_type& type, std::string_view bytes) {
    auto text = value_for_worker(active, type, bytes, detail, retired_fields::stored);
    if (!text) throw bad_member{text.error()};
    if (has_enum && known_part_of(active, type, bytes).has_unknown_name) {
      throw bad_member{{error_code::invalid_argument,
                        "version " + std::to_string(active.version) +
                            " does not know an enum value in a row of the table " + read.table,
                        {}}};
    }
    return *std::move(text);
  };
  append_rows(out, active, read, found, int64_form::number, convert);
}

void append_failed_read(std::string& out, const error& why) {
  if (why.code == error_code::term_mismatch) {
    out += R"({"stale":true})";
  } else if (why.code == error_code::invalid_argument || why.code == error_code::too_large) {
    append_text(out.append(R"({"error":)"), why.message);
    out += '}';
  } else {
    out += R"({"again":true})";
  }
}

}  // namespace

std::string row_key_in(const json_object& in, std::string_view name, const schema_type& table) {
  return row_key_of(in.find(name), in, name, table);
}

raft::expected<parsed_reads, error> parse_reads(
    std::string_view json, const std::function<registration_ptr(const std::string&)>& find) {
  try {
    const auto body = parse_worker_body(json, reads_body_bytes_max);
    const json_object in(body, {});
    in.allow({"worker", "registration", "reads"});
    parsed_reads out{in.text("worker").substr(0, worker_name_bytes_max), in.text("registration")};
    out.app = find(out.registration);
    if (!out.app) return out;
    for (const auto& one : in.list("reads", table_reads_max)) {
      out.reads.push_back(table_read_in({one, "reads"}, out.app->schema));
    }
    return out;
  } catch (const bad_member& bad) {
    return raft::unexpected(bad.why);
  }
}

std::string write_reads(const schema& active, const std::vector<table_read>& reads,
                        const std::vector<found_rows>& found, fidelity detail) {
  std::string out = R"({"results":[)";
  for (std::size_t i = 0; i < reads.size(); ++i) {
    const auto before = out.append(i == 0 ? "" : ",").size();
    try {
      if (found.at(i).failure.code != error_code::ok) {
        append_failed_read(out, found[i].failure);
      } else if (before > json_output_bytes_max) {
        append_failed_read(out, {error_code::overloaded, {}, {}});
      } else {
        append_worker_rows(out, active, reads[i], found[i], detail);
      }
    } catch (const bad_member& bad) {
      out.resize(before);
      append_failed_read(out, bad.why);
    }
  }
  return out.append("]}");
}

raft::expected<std::vector<table_read>, error> reads_for_inspection(const schema& active,
                                                                    const actor_address& actor,
                                                                    const wanted_tables& wanted) {
  std::vector<table_read> reads;
  if (wanted.table) {
    const auto table = find_table(active, actor.type, *wanted.table);
    if (!table) return raft::unexpected(table.error());
    reads.push_back({.actor = actor, .table = *wanted.table, .limit = wanted.limit});
    if (!wanted.after) return reads;
    try {
      const nlohmann::json given{{"after", *wanted.after}};
      reads.back().from = key_after(row_key_in({given, {}}, "after", **table));
    } catch (const bad_member& bad) {
      return raft::unexpected(bad.why);
    }
  } else if (wanted.after) {
    return raft::unexpected(error{error_code::invalid_argument, "after: needs a table", {}});
  } else if (const auto type = find_actor(active, actor.type)) {
    for (const auto& [name, table] : (*type)->tables) {
      reads.push_back({.actor = actor, .table = name, .limit = wanted.limit});
    }
  }
  return reads;
}

std::string write_inspected_tables(const schema& active, const std::vector<table_read>& reads,
                                   const std::vector<found_rows>& found, json_form form) {
  std::string out = "{";
  const auto convert = [&](const schema_type& type, std::string_view bytes) {
    const bool has_space = out.size() <= 2 * json_output_bytes_max;
    const auto text =
        value_to_json(active, type, bytes, has_space ? json_output_bytes_max : 0, form);
    return text ? *text : std::string("null");
  };
  for (std::size_t i = 0; i < reads.size(); ++i) {
    append_text(out.append(i == 0 ? "" : ","), reads[i].table);
    out += ':';
    if (found.at(i).failure.code == error_code::ok) {
      append_rows(out, active, reads[i], found[i], form.wide, convert);
    } else {
      out += "null";
    }
  }
  return out.append("}");
}

}  // namespace troupe::durable
