#include "durable/shard/handlers/table_types.hpp"

#include <utility>

#include "codec/feature.hpp"
#include "durable/shard/handlers/handler_run.hpp"
#include "durable/shard/storage/schema_conflict.hpp"

namespace troupe::durable {

namespace {

constexpr std::size_t unrecorded_row_types_max = 256;
/// For one actor type. Names may be computed, and these records are never deleted, so further
/// tables share the record with the empty table name.
constexpr std::size_t named_row_types_max = 256;

/// No actor has the tables ID 0.
std::string row_types_of(std::string_view actor_type) {
  auto key = row_key(row_kind::table_type, 0);
  append_sized(key, actor_type);
  return key;
}

std::string row_type_key(std::string_view actor_type, std::string_view table,
                         std::string_view type_name) {
  auto key = row_types_of(actor_type);
  append_sized(key, table);
  return key.append(type_name);
}

std::string table_type_key(std::uint64_t tables_id, std::string_view table) {
  return row_key(row_kind::table_type, tables_id).append(table);
}

struct found_row_type {
  std::string key;
  std::optional<row_type_record> record;
};

found_row_type find_row_type(const state_view& view, std::string_view actor_type,
                             std::string_view table, std::string_view type_name) {
  found_row_type found;
  for (const auto name : {table, std::string_view()}) {
    found.key = row_type_key(actor_type, name, type_name);
    found.record = find_row<row_type_record>(view, found.key);
    if (found.record) break;
  }
  return found;
}

bool has_space_for_row_type(const state_view& view, std::string_view actor_type) {
  std::size_t count = 0;
  view.scan(row_types_of(actor_type), {},
            [&](auto /*key*/, auto /*value*/) { return ++count < named_row_types_max; });
  return count < named_row_types_max;
}

std::string about_table(std::string_view actor_type, std::string_view table) {
  return "table '" + std::string(table) + "' of " + std::string(actor_type) + ": ";
}

/// Nullopt if the change from the recorded fields to those of `version` is legal.
std::optional<std::string> illegal_change(const row_type_record& recorded, std::uint32_t version,
                                          std::string_view structs) {
  if (recorded.structs == structs) return std::nullopt;
  const auto difference = row_type_difference(
      recorded.structs, "the rows of version " + std::to_string(recorded.version), structs,
      "the program of version " + std::to_string(version));
  if (!difference) return std::nullopt;
  return *difference +
         "; undo this change in a new version: a row type may only gain or retire fields";
}

}  // namespace

void unrecorded_row_types::add(row_type_command unrecorded) {
  if (waiting_.size() >= unrecorded_row_types_max) return;
  auto& entry = waiting_[row_type_key(unrecorded.actor_type, unrecorded.table, unrecorded.name)];
  if (!entry) entry = std::make_shared<row_type_command>(std::move(unrecorded));
}

void unrecorded_row_types::remove(const row_type_command& recorded) {
  const auto found =
      waiting_.find(row_type_key(recorded.actor_type, recorded.table, recorded.name));
  if (found == waiting_.end()) return;
  // A command of an earlier leader may have other fields.
  const auto& own = *found->second;
  if (own.version == recorded.version && own.structs == recorded.structs) waiting_.erase(found);
}

std::shared_ptr<const row_type_command> unrecorded_row_types::first() const {
  return waiting_.empty() ? nullptr : waiting_.begin()->second;
}

void table_checks::check(std::uint64_t tables_id, std::string_view table, const row_type& type,
                         bool is_write) {
  if (!scope_.mode.supports(codec::feature::table_records)) return;
  auto at = tables_.find(table);
  if (at == tables_.end()) {
    at = tables_.emplace(table, used_table{}).first;
    if (tables_id != 0) at->second.type_name = scope_.view.get(table_type_key(tables_id, table));
  }
  auto& used = at->second;
  if (used.checked != &type || (used.type_name && *used.type_name != type.name)) {
    check_fields(table, type, used);
    used.checked = &type;
  }
  if (is_write && !used.type_name) {
    used.type_name = type.name;
    used.is_new = true;
  }
}

void table_checks::check_fields(std::string_view table, const row_type& type,
                                const used_table& used) {
  const auto active = scope_.shard.status.version;
  const auto own = scope_.app.version;
  const auto recorded = find_row_type(scope_.view, actor_type_, table, type.name).record;
  if (recorded && recorded->conflicting_version == active) {
    fail(about_table(actor_type_, table) + recorded->conflict, true);
  }
  const bool is_recorded =
      recorded && recorded->version == own && recorded->structs == type.structs;
  const auto illegal = recorded ? illegal_change(*recorded, own, type.structs) : std::nullopt;
  // Then this program was changed without a new version, and others may still run the old one.
  const bool is_unversioned = illegal && recorded->version == own;
  if (!is_recorded && !is_unversioned && own == active && scope_.unrecorded != nullptr &&
      type.structs.size() <= value_bytes_max && type.has_constant_defaults()) {
    scope_.unrecorded->add({own, actor_type_, std::string(table), type.name, type.structs});
  }

  if (used.type_name && *used.type_name != type.name) {
    // A newer program fails like the active one only if that has used this type here too.
    fail(about_table(actor_type_, table) + "its rows are " + *used.type_name + ", not " +
             type.name + "; use that type and its wire name, or another table",
         own == active || used.is_new || recorded.has_value());
  }
  if (illegal) fail(about_table(actor_type_, table) + *illegal, own == active && !is_unversioned);
}

void table_checks::fail(const std::string& message, bool is_same_on_all_replicas) {
  const bool is_query = scope_.unrecorded == nullptr;
  if (!is_same_on_all_replicas && !is_query) {
    conflict_ = "app " + scope_.app.name + ": " + message +
                ". To continue, run the previous program on this node";
  }
  throw handler_failure(error_code::invalid_argument, message);
}

void table_checks::hold_back_on_conflict() const {
  if (!conflict_.empty()) throw schema_conflict(conflict_);
}

void table_checks::commit(shard_write& w, std::uint64_t tables_id) const {
  for (const auto& [table, used] : tables_) {
    if (used.is_new && tables_id != 0) {
      w.batch.put(table_type_key(tables_id, table), *used.type_name);
    }
  }
}

void record_row_type(shard_write& w, const row_type_command& sent) {
  if (sent.version != w.record.status.version) return;
  auto [key, record] = find_row_type(w.batch, sent.actor_type, sent.table, sent.name);
  if (!record && has_space_for_row_type(w.batch, sent.actor_type)) {
    key = row_type_key(sent.actor_type, sent.table, sent.name);
  }
  const auto illegal = record ? illegal_change(*record, sent.version, sent.structs) : std::nullopt;
  if (!illegal) {
    record = row_type_record{sent.version, sent.structs};
  } else if (record->version < sent.version) {
    // From now on a corrected program fails too, so that it can run beside the faulty one.
    record->conflicting_version = sent.version;
    record->conflict = *illegal;
  }
  w.batch.put(key, encode_fields(*record));
}

}  // namespace troupe::durable
