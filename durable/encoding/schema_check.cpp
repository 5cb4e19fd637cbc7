// Implements check_schema() and check_schema_types() of schema.hpp, and what they share through
// schema_lookup.hpp. A problem is thrown as std::invalid_argument.
#include <algorithm>
#include <set>
#include <stdexcept>
#include <tuple>
#include <utility>

#include "codec/utf8.hpp"
#include "durable/encoding/schema.hpp"
#include "durable/encoding/schema_lookup.hpp"
#include "durable/encoding/value_codec.hpp"

namespace troupe::durable {

namespace {

[[noreturn]] void fail_schema(const std::string& what, const std::string& problem) {
  throw std::invalid_argument(what + " " + problem);
}

std::string labelled(const std::string& label, std::string_view name) {
  return label + " '" + printable(name) + "'";
}

bool is_plain_text(std::string_view text, std::size_t bytes_max) {
  return !text.empty() && text.size() <= bytes_max && codec::is_utf8(text) &&
         std::ranges::none_of(text, [](unsigned char c) { return c < ' ' || c == 0x7f; });
}

void check_value_names(const std::string& what, const schema_type& type) {
  const bool is_variant = type.kind == type_kind::variant;
  const auto count_max = is_variant ? alternatives_max : enum_names_max;
  if (type.names.size() > count_max) {
    fail_schema(what, "has more than " + std::to_string(count_max) + " names");
  }
  std::set<std::string_view> seen;
  for (const auto& [value, name] : type.names) {
    const auto named = labelled(is_variant ? "alternative" : "value", name) + " of " + what;
    if (is_variant) {
      require_wire_name(named, name);
      if (std::cmp_not_equal(value, seen.size())) fail_schema(named, "has an invalid position");
    } else {
      // As the key of a map, digits stand for a number.
      if (!is_plain_text(name, 64) || name.find_first_not_of("-0123456789") == std::string::npos) {
        fail_schema(named, "has an invalid name; use 1 to 64 bytes of text that is not a number");
      }
      const bool is_signed = type.kind == type_kind::signed_integer;
      const wide_integer number{static_cast<std::uint64_t>(value), is_signed && value < 0};
      if (!number.fits(is_signed, type.bits)) fail_schema(named, "does not fit its type");
    }
    if (!seen.insert(name).second) fail_schema(named, "is listed twice");
  }
}

/// Whether the type has the attributes of its kind, and no others.
bool is_well_formed(const schema_type& type) {
  const auto kind = type.kind;
  const bool is_variant = kind == type_kind::variant;
  const bool has_one_element = kind == type_kind::optional || kind == type_kind::list ||
                               kind == type_kind::map || kind == type_kind::set;
  const bool has_valid_bits =
      is_integer(kind) ? type.bits == 8 || type.bits == 16 || type.bits == 32 || type.bits == 64
                       : type.bits == 0 || (kind == type_kind::real && type.bits == 32);
  const bool has_valid_elements =
      is_variant ? !type.element.empty() && type.element.size() == type.names.size()
                 : type.element.size() == (has_one_element ? 1U : 0U);
  const bool has_valid_key = type.key.empty() || (kind == type_kind::map && type.key.size() == 1 &&
                                                  is_integer(type.key.front().kind));
  return kind <= type_kind::variant && has_valid_bits && has_valid_elements && has_valid_key &&
         (type.unit.empty() || (is_integer(kind) && is_plain_text(type.unit, 64)) ||
          (kind == type_kind::text && type.unit == json_unit)) &&
         (type.name.empty() || kind == type_kind::structure) &&
         (type.length == 0 || (kind == type_kind::list && type.length <= value_bytes_max)) &&
         (type.names.empty() || is_variant || is_integer(kind));
}

void check_type(const schema& in, const std::string& what, const schema_type& type, int depth = 0) {
  // No deeper type can be encoded, so this only ends the recursion.
  if (depth > value_depth_max) fail_schema(what, "is nested too deeply");
  if (!is_well_formed(type)) fail_schema(what, "has an invalid type");
  if (type.kind == type_kind::structure && !in.structs.contains(type.name)) {
    fail_schema(what, "has the unknown " + labelled("struct", type.name));
  }
  check_value_names(what, type);
  for (const auto& key : type.key) check_type(in, what, key, depth + 1);
  for (const auto& element : type.element) {
    if (element.kind == type_kind::nothing) fail_schema(what, "has void in a container");
    if (element.kind == type_kind::optional && type.kind == type_kind::optional) {
      fail_schema(what, "has an optional of an optional");
    }
    if (type.kind == type_kind::variant &&
        (element.kind == type_kind::optional || element.kind == type_kind::variant)) {
      fail_schema(what, "has an optional or a variant as an alternative");
    }
    check_type(in, what, element, depth + 1);
  }
}

/// A missing field reads as its default, whose structs may miss fields again. That must end, which
/// also rules out a struct that contains itself without a container.
class default_checker {
 public:
  explicit default_checker(const schema& in) : in_(in) {}

  /// The levels of structs in the defaults of this struct, itself included.
  int height_of(std::string_view name, int depth = 1) {
    const auto [known, is_new] = heights_.try_emplace(name, 0);
    const auto what = labelled("struct", name);
    if (!is_new && known->second == 0) {
      fail_schema(what, "contains itself; use an optional or a list that is empty by default");
    }
    if (depth + known->second > 2 * value_depth_max) fail_schema(what, "is nested too deeply");
    if (!is_new) return known->second;
    int height = 1;
    for (const auto& [field_name, field] : in_.structs.find(name)->second) {
      for (const auto inner : structs_in_default(name, field_name, field)) {
        height = std::max(height, 1 + height_of(inner, depth + 1));
      }
    }
    return known->second = height;
  }

 private:
  [[nodiscard]] std::vector<std::string_view> structs_in_default(std::string_view type,
                                                                 const std::string& name,
                                                                 const schema_field& field) const {
    try {
      return check_default(in_, field);
    } catch (const bad_value& bad) {
      fail_schema("field " + std::string(type) + "." + name,
                  "has an invalid default: " + bad.message);
    }
  }

  const schema& in_;
  std::map<std::string_view, int> heights_;  ///< 0 while the struct is being checked
};

void check_structs(const schema& in) {
  for (const auto& [name, fields] : in.structs) {
    // A worker's message is the struct TYPE.HANDLER.
    const auto what = labelled("struct", name);
    const auto dot = name.find('.');
    require_wire_name(what, name.substr(0, dot));
    if (dot != std::string::npos) require_wire_name(what, name.substr(dot + 1));
    if (name == error_struct_name) fail_schema(what, "has a reserved name");
    for (const auto& [field_name, field] : fields) {
      const auto field_what = labelled("field", field_name) + " of " + name;
      require_wire_name(field_what, field_name);
      if (field.type.kind == type_kind::nothing) fail_schema(field_what, "is void");
    }
  }
  default_checker defaults(in);
  for (const auto& entry : in.structs) defaults.height_of(entry.first);
}

/// The limit keeps deadlines far from overflow.
void check_period(const std::string& what, std::uint64_t period_ms, std::uint64_t min_ms) {
  constexpr std::uint64_t century_ms = 36'525ULL * 86'400'000;
  if (period_ms >= min_ms && period_ms <= century_ms) return;
  fail_schema(what, "is " + std::to_string(static_cast<std::int64_t>(period_ms)) +
                        " ms; it must be from " + std::to_string(min_ms) + " ms to 100 years");
}

void check_actor_indexes(const schema& in, const std::string& name, const schema_actor& actor) {
  if (actor.indexes.size() > actor_indexes_max) {
    fail_schema("actor type " + name, "has " + std::to_string(actor.indexes.size()) +
                                          " indexes; the limit is " +
                                          std::to_string(actor_indexes_max));
  }
  const auto state = in.structs.find(actor.state.name);
  for (const auto& index : actor.indexes) {
    const auto what = labelled("index", index) + " of " + name;
    if (std::ranges::count(actor.indexes, index) > 1) fail_schema(what, "is listed twice");
    if (state == in.structs.end() || !state->second.contains(index)) {
      fail_schema(what, "is not one of its fields");
    }
    const auto& field = state->second.at(index);
    if (field.is_retired) fail_schema(what, "is a retired field");
    const auto& type = field.type.kind == type_kind::optional ? field.type.element[0] : field.type;
    if (type.kind > type_kind::bytes) {
      fail_schema(what, "has the type " + name_of(field.type) +
                            "; use a bool, a number, an enum, a string or bytes");
    }
  }
}

void check_actor_tables(const std::string& name, const schema_actor& actor) {
  if (actor.tables.size() > actor_tables_max) {
    fail_schema("actor type " + name,
                "has more than " + std::to_string(actor_tables_max) + " tables");
  }
  for (const auto& [table, type] : actor.tables) {
    const auto what = labelled("table", table) + " of " + name;
    require_wire_name(what, table);
    if (actor.is_workflow) fail_schema(what, "belongs to a workflow; only actors have tables");
    const bool has_valid_key = std::ranges::all_of(type.key, [](const schema_type& key) {
      return key.kind == type_kind::signed_integer && key.bits == 64;
    });
    if (type.kind != type_kind::map || !has_valid_key) fail_schema(what, "has an invalid type");
  }
}

void check_actors(const schema& in) {
  for (const auto& [name, actor] : in.actors) {
    require_wire_name(labelled("actor type", name), name);
    for (const auto& [message, handler] : actor.handlers) {
      const auto what = labelled("handler", message) + " of " + name;
      if (handler.is_public) require_wire_name(what, message);
      // A response handler is named after a type, which may be a variant of many structs.
      if (!is_plain_text(message, 8192)) fail_schema(what, "has an invalid name");
    }
    check_actor_indexes(in, name, actor);
    check_actor_tables(name, actor);
    check_period("the expiry of " + name, actor.expiry_ms, 0);
    const auto& separator = actor.shard_separator;
    if (!separator.empty() && !is_plain_text(separator, shard_separator_bytes_max)) {
      fail_schema("the shard separator of " + name,
                  "is invalid; use 1 to 16 bytes of UTF-8 without control characters");
    }
  }
}

void check_starts(const schema& in) {
  std::set<std::tuple<std::string_view, std::string_view, std::string_view>> seen;
  for (const auto& start : in.starts) {
    const auto what = labelled("the start", start.name) + " of " + printable(start.type) + "/" +
                      printable(start.key);
    const auto actor = in.actors.find(start.type);
    if (actor == in.actors.end()) fail_schema(what, "has an unknown actor type");
    const auto handler = actor->second.handlers.find(start.name);
    if (handler == actor->second.handlers.end()) fail_schema(what, "has no handler");
    if (handler->second.is_query) fail_schema(what, "is a query");
    if (start.key.empty() || start.key.size() > 256 || !codec::is_utf8(start.key)) {
      fail_schema(what, "needs a key with 1 to 256 bytes of UTF-8");
    }
    if (!seen.emplace(start.type, start.key, start.name).second) {
      fail_schema(what, "is listed twice");
    }
    const auto problem = check_value(in, handler->second.message, start.message.view());
    if (problem.code != error_code::ok) {
      fail_schema(what, "has an invalid message: " + problem.message);
    }
  }
}

}  // namespace

void for_each_type(const schema& in,
                   const std::function<void(const std::string&, const schema_type&)>& each) {
  for (const auto& [name, fields] : in.structs) {
    const auto prefix = "field " + printable(name) + ".";
    for (const auto& field : fields) each(prefix + printable(field.first), field.second.type);
  }
  for (const auto& [name, actor] : in.actors) {
    each("the state of " + printable(name), actor.state);
    each("the event of " + printable(name), actor.event);
    for (const auto& [table, type] : actor.tables) {
      each("table " + printable(name) + "." + printable(table), type);
    }
    for (const auto& [message, handler] : actor.handlers) {
      const auto what = "handler " + printable(name) + "." + printable(message);
      each("the message of " + what, handler.message);
      each("the result of " + what, handler.result);
    }
  }
  for (const auto& [name, effect] : in.effects) {
    each("the request of effect " + printable(name), effect.request);
    each("the result of effect " + printable(name), effect.result);
  }
}

void require_wire_name(const std::string& what, std::string_view name) {
  const auto is_letter = [](char c) {
    return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || c == '_';
  };
  const auto is_allowed = [&](char c) { return is_letter(c) || (c >= '0' && c <= '9'); };
  if (name.empty() || name.size() > 64 || !is_letter(name.front()) ||
      !std::all_of(name.begin(), name.end(), is_allowed)) {
    fail_schema(what,
                "has an invalid name; use a letter or '_', then letters, digits or '_', at most 64 "
                "bytes");
  }
}

error check_schema_types(const schema& described) {
  try {
    for_each_type(described, [&](const std::string& what, const schema_type& type) {
      check_type(described, what, type);
    });
    return {};
  } catch (const std::invalid_argument& e) {
    return {error_code::invalid_argument, e.what(), {}};
  }
}

error check_schema(const schema& described) {
  if (auto problem = check_schema_types(described); problem.code != error_code::ok) return problem;
  try {
    check_structs(described);
    check_actors(described);
    for (const auto& entry : described.effects) {
      require_wire_name(labelled("effect", entry.first), entry.first);
    }
    check_starts(described);
    check_period("idempotency_key_ttl", described.idempotency_key_ttl_ms, 1);
    check_period("workflow_retention", described.workflow_retention_ms, 1);
    return check_value_size("the schema", encode_schema(described).size());
  } catch (const std::length_error&) {
    return {error_code::invalid_argument, "a type is nested too deeply", {}};
  } catch (const std::invalid_argument& e) {
    return {error_code::invalid_argument, e.what(), {}};
  }
}

}  // namespace troupe::durable
