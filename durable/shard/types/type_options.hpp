// type_options: keeps what the stored schema's options derive from each actor: its index rows, its
// row in the idle index, the counts of workflow runs, and when finished runs are deleted
// (durable/shard/storage/rows.hpp). It also sends start messages. Independent of handlers and
// of the program's own schema. Needs level 3.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "durable/encoding/schema.hpp"
#include "durable/shard/storage/shard_write.hpp"

namespace troupe::durable {

struct field_index {
  std::string field{};
  std::uint64_t id = 0;  ///< a field that is indexed again gets a new one
  bool is_filled = false;
};

/// The options that the shard applies to one actor type.
struct type_options {
  std::vector<field_index> indexes{};
  std::uint64_t expiry_ms = 0;
  bool is_workflow = false;
  /// The actors from this key on may have been stored under earlier options.
  std::optional<std::string> fill_from{};
  std::uint64_t retention_ms = 0;  ///< of a workflow's finished runs; 0 below level 4
};

void fields(auto& f, codec::is<field_index> auto& m) {
  f("field", m.field);
  f("id", m.id);
  f("is_filled", m.is_filled);
}

void fields(auto& f, codec::is<type_options> auto& m) {
  f("indexes", m.indexes, codec::as::list{actor_indexes_max, "index", codec::as::tuple{3}});
  f("expiry_ms", m.expiry_ms);
  f("is_workflow", m.is_workflow);
  f("fill_from", m.fill_from, codec::as::optional{codec::as::plain{}});
  if (final_part(f, m.retention_ms != 0)) f("retention_ms", m.retention_ms);
}

/// Whether the schema has an option that needs level 3.
bool has_options(const schema& described);
/// Names a field type that a replica at level 2 may misread, so that the schema cannot be declared
/// there. Options can: older replicas ignore them, and newer ones wait for level 3.
std::optional<std::string> level_3_type_of(schema described);
/// A program may have stored actors of a type without its version ever becoming active. Error:
/// refused, if `declared` adds such a type with a shard separator.
[[nodiscard]] error check_new_separators(const state_view& view, const schema& stored,
                                         const schema& declared);
/// Without any, unless shard_record::has_options.
type_options load_options(const state_view& view, const shard_record& shard, std::string_view type);

/// Once for each stored schema. Returns this shard's start messages of the version that now runs;
/// below level 8, only those that are new.
std::vector<work_item> adopt_options(shard_write& w, const schema& active);
/// Applies changed options to some of the actors that were stored before.
void fill_options(shard_write& w, const schema& active);

/// Call it before `record` is written or erased; it sets that record's derived fields. An empty
/// state stands for an actor that does not exist.
void update_derived(shard_write& w, const schema& active, const type_options& options,
                    const actor_address& actor, actor_record& record, std::string_view old_state,
                    std::string_view new_state);

/// Some actors that have been idle for their type's expiry. The caller must delete them.
std::vector<actor_address> take_idle_actors(shard_write& w);

}  // namespace troupe::durable
