// schema: an app's actor types, messages and structs as plain data, which a shard stores and
// compares. Independent of the C++ types, so a node can work with the schema of another version.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "raft/bytes.hpp"
#include "raft/expected.hpp"
#include "troupe/error.hpp"
#include "troupe/fields.hpp"

namespace troupe::durable {

/// A boolean field of a run's status that no schema lists, because adding it would force a new
/// version on every app with a workflow. JSON has it as `undone`, and only if it is true.
inline constexpr std::string_view undone_field = "troupe_undone";

template <class T>
using by_name = std::map<std::string, T, std::less<>>;

/// The unit of a string that holds JSON text, which JSON then has in place of the string. Only
/// workers declare it.
inline constexpr std::string_view json_unit = "json";

struct schema_type {
  type_kind kind = type_kind::nothing;
  std::uint8_t bits = 0;  ///< of an integer; 32 for a float, 0 for a double
  std::string unit{};     ///< of a duration or time point, such as "ms" or "ms since 1970"
  std::string name{};     ///< of a struct: a key of schema::structs
  /// One for an optional, a list, a map or a set; a variant's alternatives.
  std::vector<schema_type> element{};
  std::vector<schema_type> key{};  ///< one for a map with integer keys
  std::uint32_t length = 0;        ///< of a list with a fixed length
  value_names names{};             ///< of an enum's values or a variant's alternatives
  TROUPE_FIELDS(schema_type, kind, bits, unit, name, element, key, length, names)
};

struct schema_field {
  schema_type type;
  raft::bytes default_value;  ///< encoded
  bool is_retired = false;
  bool is_required = false;  ///< in JSON; encoded values leave it out like any other
  TROUPE_FIELDS(schema_field, type, default_value, is_retired, is_required)
};

struct schema_handler {
  schema_type message;  ///< for a response handler, the type of the response's value
  schema_type result;
  bool is_public = false;  ///< in the actor's `api` list
  bool is_query = false;
  TROUPE_FIELDS(schema_handler, message, result, is_public, is_query)
};

struct schema_actor {
  schema_type state;
  schema_type event;  ///< kind `nothing` if the actor publishes none
  by_name<schema_handler> handlers;
  std::vector<std::string> indexes{};  ///< fields of `state` by which actors can be listed
  std::uint64_t expiry_ms = 0;         ///< an actor is deleted after this idle time; 0: never
  bool is_workflow = false;
  std::string shard_separator{};  ///< see shard_of(); empty if the type has none
  /// Only a worker declares them. Each is a map, whose keys are strings or int64.
  by_name<schema_type> tables{};
  bool retries_exceptions = false;  ///< only in C++; a worker asks for its own retries
  TROUPE_FIELDS(schema_actor, state, event, handlers, indexes, expiry_ms, is_workflow,
                shard_separator, tables, retries_exceptions)
};

/// A message that an actor receives when the app starts.
struct schema_start {
  std::string type;
  std::string key;
  std::string name;     ///< of the handler
  raft::bytes message;  ///< encoded
  TROUPE_FIELDS(schema_start, type, key, name, message)
};

struct schema_effect {
  schema_type request;
  schema_type result;
  TROUPE_FIELDS(schema_effect, request, result)
};

struct schema {
  std::string app;
  std::uint32_t version = 1;
  by_name<schema_actor> actors;
  by_name<schema_effect> effects;
  by_name<by_name<schema_field>> structs;
  /// Stored, because it decides what a call writes. The default is part of the format.
  std::uint64_t idempotency_key_ttl_ms = 86'400'000;
  std::uint64_t workflow_retention_ms = 604'800'000;  ///< likewise
  std::vector<schema_start> starts{};
  bool has_tenants = false;  ///< see app::shard_per_tenant(); no version may change it
  TROUPE_FIELDS(schema, app, version, actors, effects, structs, idempotency_key_ttl_ms,
                workflow_retention_ms, starts, has_tenants)
};

/// Equal schemas give equal bytes.
std::string encode_schema(const schema& described);
/// Includes check_schema(). Error: invalid_argument.
raft::expected<schema, error> decode_schema(std::string_view bytes);

inline constexpr std::size_t actor_indexes_max = 4;
inline constexpr std::size_t actor_tables_max = 64;
inline constexpr std::size_t shard_separator_bytes_max = 16;

/// Checks the names, types, defaults and options of a schema from any source. The functions that
/// take a schema rely on this. Error: invalid_argument, naming the first problem; too_large.
[[nodiscard]] error check_schema(const schema& described);
/// Checks only that all types are complete, which suffices for first_difference().
[[nodiscard]] error check_schema_types(const schema& described);

/// The first thing in the schema that needs feature level 3, such as "the type of field a.b".
std::optional<std::string> level_3_feature_of(const schema& described);

/// Such as "int32", "list<string>" or "place".
std::string name_of(const schema_type& type);

/// Finds an actor type. Error: invalid_argument, which names it and lists the known ones.
raft::expected<const schema_actor*, error> find_actor(const schema& active, std::string_view type);
/// Finds a handler that clients may call. Error: invalid_argument, likewise.
raft::expected<const schema_handler*, error> find_public_handler(const schema& active,
                                                                 std::string_view type,
                                                                 std::string_view name);

/// In one value from a client. A struct takes one byte when encoded, but any size in memory.
inline constexpr std::size_t value_structs_max = 65'536;
/// Likewise for the elements of arrays, which take memory even if a value omits them.
inline constexpr std::size_t value_array_elements_max = std::size_t{1} << 22U;

/// Checks a value from a client: unknown or retired fields, types, ranges and limits. A value that
/// passes can be decoded. Deterministic. Errors: invalid_argument, naming the field; too_large.
[[nodiscard]] error check_value(const schema& active, const schema_type& type,
                                std::string_view bytes);

/// From level 5, a worker app's version may also remove actor types and rename structs. That of a
/// C++ app may not, because its program also applies the entries of earlier versions.
enum class removals : std::uint8_t { forbidden, allowed };

/// Whether a program with the schema `own` may run on state written under `stored`. Under the same
/// version they must be equal. Otherwise the higher version may only add to the lower one,
/// retire fields and change options other than is_workflow and shard_separator. Error:
/// invalid_argument, naming the first difference and the fix.
[[nodiscard]] error check_compatible(const schema& stored, const schema& own,
                                     removals rule = removals::forbidden);
/// The name of a struct in one version, and that of a struct in its place in a later one.
using struct_pair = std::pair<std::string, std::string>;
/// For compatible schemas. It includes the structs that keep their names.
std::vector<struct_pair> matching_structs(const schema& earlier, const schema& later);
/// The first thing in `base` that `extended` does not keep. The names stand for the two in it.
std::optional<std::string> first_difference(const schema& base, std::string base_name,
                                            const schema& extended, std::string extended_name);

}  // namespace troupe::durable
