#include "durable/shard/types/worker_versions.hpp"

#include <algorithm>

#include "codec/feature.hpp"
#include "durable/shard/types/removed_types.hpp"

namespace troupe::durable {
namespace {

/// The newest schema and the one before it are kept whatever their size.
constexpr std::size_t kept_schema_bytes_max = std::size_t{4} << 20U;

std::uint32_t version_of_schema(std::string_view bytes) {
  return decode_schema(bytes).value().version;
}

void record_activation(shard_write& w, const declare_command& declare) {
  const auto& by = *declare.by;
  const auto& activated = by.earlier_schema.empty() ? declare.schema : by.earlier_schema;
  auto all = read_versions(w.batch);
  all.active = version_of_schema(activated);
  all.history.push_back({all.active, w.now_ms(), by.account, by.worker, by.is_by_operator});
  if (all.history.size() > activations_max) all.history.erase(all.history.begin());
  if (by.is_extension) all.schemas.erase(all.active);
  all.schemas.try_emplace(version_of_schema(declare.schema), declare.schema);
  all.schemas.try_emplace(all.active, activated);
  std::size_t bytes = 0;
  for (const auto& [version, one] : all.schemas) bytes += one.size();
  while (all.schemas.size() > kept_schemas_max ||
         (all.schemas.size() > 2 && bytes > kept_schema_bytes_max)) {
    const auto oldest = std::next(all.schemas.begin(), all.schemas.begin()->first == all.active);
    bytes -= oldest->second.size();
    all.schemas.erase(oldest);
  }
  w.batch.put(row_key(row_kind::versions), encode_reply(all));
}

/// The schema row after going back, from level 5 on. `current` is the row that it replaces, which
/// may have the lifetimes of a third version.
schema with_lasting_options(const schema& newest, const schema& current, const schema& earlier) {
  auto out = with_options_of(newest, earlier);
  for (const auto* const other : {&newest, &current}) {
    out.idempotency_key_ttl_ms =
        std::max(out.idempotency_key_ttl_ms, other->idempotency_key_ttl_ms);
    out.workflow_retention_ms = std::max(out.workflow_retention_ms, other->workflow_retention_ms);
    for (const auto& [name, type] : other->actors) {
      if (!out.actors.contains(name)) continue;
      auto& expiry_ms = out.actors.at(name).expiry_ms;
      const bool is_unlimited = expiry_ms == 0 || type.expiry_ms == 0;
      expiry_ms = is_unlimited ? 0 : std::max(expiry_ms, type.expiry_ms);
    }
  }
  // So that going forward need not fill them again.
  for (auto& [name, type] : out.actors) {
    for (const auto& field : newest.actors.at(name).indexes) {
      if (type.indexes.size() < actor_indexes_max && std::ranges::count(type.indexes, field) == 0) {
        type.indexes.push_back(field);
      }
    }
  }
  return out;
}

std::string row_after_going_back(const shard_write& w, const schema& newest,
                                 std::string_view earlier) {
  const auto running = decode_schema(earlier).value();
  if (!w.supports(codec::feature::lossless_going_back)) {
    return encode_schema(with_options_of(newest, running));
  }
  const auto& current = w.record.schema_hash == 0 ? newest : *w.active;
  return encode_schema(with_lasting_options(with_removed_parts(newest, running), current, running));
}

}  // namespace

schema with_options_of(schema newest, const schema& earlier) {
  newest.idempotency_key_ttl_ms = earlier.idempotency_key_ttl_ms;
  newest.workflow_retention_ms = earlier.workflow_retention_ms;
  for (auto& [name, type] : newest.actors) {
    const auto known = earlier.actors.find(name);
    // Actors that cannot run must not expire either.
    type.expiry_ms = known == earlier.actors.end() ? 0 : known->second.expiry_ms;
    if (known != earlier.actors.end()) type.indexes = known->second.indexes;
  }
  return newest;
}

error check_going_back(const schema& newest, const schema& earlier, removals rule) {
  if (earlier.app != newest.app || earlier.version >= newest.version) {
    return {error_code::invalid_argument, "earlier schema: is not an earlier one of this app", {}};
  }
  auto conflict = check_compatible(newest, earlier, rule);
  if (conflict.code == error_code::ok) conflict = check_schema(with_removed_parts(newest, earlier));
  if (conflict.code != error_code::ok) return conflict;
  for (const auto& [type, later] : matching_structs(earlier, newest)) {
    for (const auto& [name, field] : earlier.structs.at(type)) {
      if (field.is_retired || !newest.structs.at(later).at(name).is_retired) continue;
      auto why = "app " + newest.app + " cannot go back to version ";
      why.append(std::to_string(earlier.version)).append(": its field ").append(type);
      why.append(".").append(name).append(" has been retired, so values of it may be lost. ");
      return {error_code::refused,
              why.append("Deploy a fix as version ")
                  .append(std::to_string(newest.version + 1))
                  .append(", or restore a backup"),
              {}};
    }
  }
  return {};
}

error check_extension(const schema& stored, schema extended) {
  ++extended.version;
  return check_compatible(stored, extended);
}

bool activate_version(shard_write& w, const declare_command& declare) {
  auto& status = w.record.status;
  const auto newest = decode_schema(declare.schema).value();
  const auto earlier_key = row_key(row_kind::earlier_schema);
  const auto earlier = declare.by ? declare.by->earlier_schema : std::string();
  const auto stored_earlier = w.batch.get(earlier_key).value_or("");
  const auto row = earlier.empty() ? declare.schema : row_after_going_back(w, newest, earlier);
  // An app that has gone back at level 4 gets the longer lifetimes when the command is repeated.
  const bool differs =
      earlier != stored_earlier || (w.supports(codec::feature::lossless_going_back) &&
                                    w.record.schema_hash != hash_of_schema(row + earlier));
  // So a worker of a version from which an operator has gone back does not activate it again.
  const bool switches = declare.by && declare.by->is_by_operator && differs;
  const bool extends = declare.by && declare.by->is_extension && stored_earlier.empty() &&
                       w.record.schema_hash != hash_of_schema(declare.schema);
  if (status.schema_version >= newest.version && !switches && !extends) return false;

  if (declare.by && status.place.index == 0) record_activation(w, declare);
  status.schema_version = newest.version;
  if (!earlier.empty()) {
    w.batch.put(earlier_key, earlier);
  } else if (!stored_earlier.empty()) {
    w.batch.erase(earlier_key);
  }
  w.batch.put(row_key(row_kind::schema), row);
  w.record.schema_hash = hash_of_schema(row + earlier);
  if (switches || extends) status.options_version = 0;
  return true;
}

versions_reply read_versions(const state_view& view) {
  versions_reply all;
  if (const auto row = view.get(row_key(row_kind::versions))) {
    all = decode_reply<versions_reply>(*row).value();
  }
  // Below level 4, activations are not recorded.
  if (const auto stored = view.get(row_key(row_kind::schema))) {
    const auto version = version_of_schema(*stored);
    if (all.schemas.try_emplace(version, *stored).second) all.active = version;
  }
  return all;
}

}  // namespace troupe::durable
