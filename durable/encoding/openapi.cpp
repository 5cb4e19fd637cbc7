#include "durable/encoding/openapi.hpp"

#include <algorithm>
#include <array>
#include <nlohmann/json.hpp>
#include <set>
#include <utility>

#include "durable/encoding/json.hpp"
#include "durable/encoding/json_schema.hpp"
#include "durable/encoding/schema_lookup.hpp"
#include "durable/encoding/start_signal.hpp"

namespace troupe::durable {

namespace {

using document = nlohmann::json;

/// A response has null for NaN and infinity, which a request cannot have.
enum class json_direction : std::uint8_t { request, response };

document number_schema(const schema_type& type) {
  const bool is_signed = type.kind == type_kind::signed_integer;
  const auto value_bits = type.bits - (is_signed ? 1 : 0);
  // Generators know no wider format, and take an integer without one for 32 bits.
  document described = {{"type", "integer"}, {"format", value_bits < 32 ? "int32" : "int64"}};
  if (!is_signed) described["minimum"] = 0;
  // Tools read numbers as doubles, which cannot hold the 64-bit limits.
  if (type.bits < 64) {
    described["maximum"] = (std::int64_t{1} << value_bits) - 1;
    if (is_signed) described["minimum"] = -(std::int64_t{1} << value_bits);
  }
  return described;
}

/// A regular expression for the decimal numbers from 1 to `limit`, whose first digit is not 0.
std::string pattern_up_to(std::string_view limit) {
  auto pattern = "[1-9][0-9]{0," + std::to_string(limit.size() - 2) + "}";
  // Those with as many digits as the limit, by the first digit that is lower.
  for (std::size_t i = 0; i < limit.size(); ++i) {
    const char lowest = i == 0 ? '1' : '0';
    if (limit[i] == lowest) continue;
    pattern.append("|").append(limit.substr(0, i));
    pattern += {'[', lowest, '-', static_cast<char>(limit[i] - 1), ']'};
    pattern += "[0-9]{" + std::to_string(limit.size() - i - 1) + "}";
  }
  return pattern.append("|").append(limit);
}

std::string decimal_pattern(const schema_type& type) {
  const bool is_signed = type.kind == type_kind::signed_integer;
  const auto highest = ~std::uint64_t{0} >> (64U - type.bits + (is_signed ? 1U : 0U));
  const auto positive = pattern_up_to(std::to_string(highest));
  if (!is_signed) return "^(0|" + positive + ")$";
  return "^(0|-?(" + positive + ")|-" + std::to_string(highest + 1) + ")$";
}

document integer_schema(const schema_type& type, bool is_string) {
  document described = {{"type", "string"}};
  if (!type.names.empty()) {
    for (const auto& entry : type.names) described["enum"].push_back(entry.second);
  } else if (is_string) {
    const bool is_signed = type.kind == type_kind::signed_integer;
    described["format"] = (is_signed ? "int" : "uint") + std::to_string(type.bits);
    described["pattern"] = decimal_pattern(type);
  } else {
    described = number_schema(type);
  }
  if (!type.unit.empty()) described["description"] = "In " + type.unit + ".";
  return described;
}

document real_schema(const schema_type& type, json_direction direction) {
  document described = {{"type", "number"}, {"format", type.bits == 0 ? "double" : "float"}};
  if (direction == json_direction::response) {
    described["nullable"] = true;
  } else if (type.bits != 0) {
    described["minimum"] = -3.4028235e38;
    described["maximum"] = 3.4028235e38;
  }
  return described;
}

void add_struct_names(const schema_type& type, std::vector<std::string>& names) {
  if (type.kind == type_kind::structure) names.push_back(type.name);
  for (const auto& element : type.element) add_struct_names(element, names);
}

std::set<std::string> reachable(std::vector<std::string> from,
                                by_name<std::vector<std::string>>& edges) {
  std::set<std::string> found;
  while (!from.empty()) {
    const auto [name, is_new] = found.insert(std::move(from.back()));
    from.pop_back();
    if (is_new) from.insert(from.end(), edges[*name].begin(), edges[*name].end());
  }
  return found;
}

/// Describes types, and the structs that clients can see in them.
class openapi_types {
 public:
  openapi_types(const schema& active, const openapi_options& options)
      : active_(active), wide_(options.wide), json_schemas_(options.json_schemas) {
    std::vector<std::string> in_responses;
    for (const auto& entry : active.actors) {
      add_struct_names(entry.second.event, in_responses);
      for (const auto& handler : entry.second.handlers) {
        if (handler.second.is_public) add_struct_names(handler.second.result, in_responses);
      }
    }
    by_name<std::vector<std::string>> inner;
    by_name<std::vector<std::string>> outer;
    std::vector<std::string> with_reals;
    for (const auto& [name, fields] : active.structs) {
      for (const auto& field : fields) {
        if (field.second.is_retired) continue;
        add_struct_names(field.second.type, inner[name]);
        if (has_real(field.second.type)) with_reals.push_back(name);
      }
      for (const auto& one : inner[name]) outer[one].push_back(name);
    }
    const auto differing = reachable(std::move(with_reals), outer);
    for (const auto& name : reachable(std::move(in_responses), inner)) {
      if (differing.contains(name)) with_two_forms_.insert(name);
    }
  }

  /// `place` is a key of openapi_options::json_schemas.
  document describe(const schema_type& type, json_direction direction,
                    const std::string& place = {}) {
    const auto element = [&] { return describe(type.element.front(), direction, place); };
    switch (type.kind) {
      case type_kind::nothing:
        return {{"type", "object"}, {"nullable", true}, {"description", "Always null."}};
      case type_kind::boolean:
        return {{"type", "boolean"}};
      case type_kind::signed_integer:
      case type_kind::unsigned_integer:
        return integer_schema(type, type.bits == 64 && wide_ == int64_form::string);
      case type_kind::real:
        return real_schema(type, direction);
      case type_kind::text:
        if (type.unit == json_unit) return untyped_schema(place);
        return {{"type", "string"}};
      case type_kind::bytes:
        return {{"type", "string"}, {"format", "byte"}};
      case type_kind::optional:
        return nullable_schema(element());
      case type_kind::list: {
        document described = {{"type", "array"}, {"items", element()}};
        if (type.length != 0) described["minItems"] = described["maxItems"] = type.length;
        return described;
      }
      case type_kind::set:
        return {{"type", "array"}, {"items", element()}, {"uniqueItems", true}};
      case type_kind::map: {
        document described = {{"type", "object"}, {"additionalProperties", element()}};
        // OpenAPI 3.0 cannot describe keys.
        for (const auto& key : type.key) described["x-troupe-keys"] = integer_schema(key, true);
        return described;
      }
      case type_kind::variant:
        return variant_schema(type, direction);
      case type_kind::structure:
        break;
    }
    const bool is_second_form =
        direction == json_direction::request && with_two_forms_.contains(type.name);
    const auto component = type.name + (is_second_form ? "-input" : "");
    if (referenced_.insert(component).second) pending_.push_back({component, type.name, direction});
    return component_reference(component);
  }

  /// The structs that describe() has referred to, and those inside them.
  document take_components() {
    while (!pending_.empty()) {
      const auto next = std::move(pending_.back());
      pending_.pop_back();
      components_[next.component] = struct_schema(next.name, next.direction);
    }
    return std::move(components_);
  }

 private:
  struct pending_struct {
    std::string component;
    std::string name;
    json_direction direction;
  };

  static bool has_real(const schema_type& type) {
    return type.kind == type_kind::real || std::ranges::any_of(type.element, has_real);
  }

  document untyped_schema(const std::string& place) {
    const auto found = json_schemas_.find(place);
    if (found == json_schemas_.end()) return {{"description", "Any JSON value."}};
    auto prefix = place;
    std::ranges::replace(prefix, '/', '-');
    return to_openapi_schema(document::parse(found->second), prefix, components_);
  }

  /// Generators handle this better than `oneOf`.
  document variant_schema(const schema_type& type, json_direction direction) {
    document described = {{"type", "object"},
                          {"additionalProperties", false},
                          {"minProperties", 1},
                          {"maxProperties", 1}};
    for (const auto& [position, name] : type.names) {
      described["properties"][name] =
          describe(type.element[static_cast<std::size_t>(position)], direction);
    }
    return described;
  }

  document struct_schema(const std::string& type, json_direction direction) {
    auto properties = document::object();
    auto required = document::array();
    for (const auto& [name, field] : active_.structs.at(type)) {
      if (field.is_retired) continue;
      auto& property = properties[name] =
          describe(field.type, direction, (type + '/').append(name));
      if (field.is_required) required.push_back(name);
      // Generators differ on other defaults.
      if (field.is_required || field.type.kind > type_kind::text || field.type.unit == json_unit) {
        continue;
      }
      const auto text = value_to_json(active_, field.type, field.default_value.view(),
                                      json_output_bytes_max, wide_);
      if (!text || *text == "null") continue;
      auto value = document::parse(*text);
      if (!property.contains("enum") ||
          std::count(property["enum"].begin(), property["enum"].end(), value) != 0) {
        property["default"] = std::move(value);
      }
    }
    document out = {
        {"type", "object"}, {"additionalProperties", false}, {"properties", properties}};
    if (!required.empty()) out["required"] = std::move(required);
    return out;
  }

  const schema& active_;
  int64_form wide_;
  const by_name<std::string>& json_schemas_;
  document components_ = document::object();
  std::set<std::string> with_two_forms_;  ///< structs whose request and response differ
  std::set<std::string> referenced_;
  std::vector<pending_struct> pending_;
};

/// Where an actor's state has time points, as `x-troupe-times` in the operation that lists its
/// type. That is an array of structs, the state first. They have numbers, because they may contain
/// themselves, and their names may be private. Each maps the fields that contain times to one of:
///
///   "time"          a time
///   a number        the struct at that index
///   [value]         a list, set or map of such values
///   {name: value}   a variant with these alternatives
///
/// `x-troupe-table-times` has the same form, but the fields of its first struct are the tables of a
/// worker's actor. In `x-troupe-effect-times` they are NAME.request and NAME.result of each effect.
class state_times {
 public:
  explicit state_times(const schema& active) : active_(active) {
    by_name<std::vector<std::string>> outer;
    std::vector<std::string> direct;
    for (const auto& [name, fields] : active.structs) {
      std::vector<std::string> inner;
      for (const auto& field : fields) {
        if (field.second.is_retired) continue;
        add_struct_names(field.second.type, inner);
        if (has_time(field.second.type)) direct.push_back(name);
      }
      for (const auto& one : inner) outer[one].push_back(name);
    }
    with_times_ = reachable(std::move(direct), outer);
  }

  /// Empty if it has none.
  [[nodiscard]] document describe(const schema_type& state) const {
    std::vector<std::string> numbered;
    if (places_in(state, numbered).is_null()) return {};
    return with_structs(document::array(), std::move(numbered));
  }

  /// As for a struct with these fields.
  [[nodiscard]] document describe(const by_name<schema_type>& fields) const {
    std::vector<std::string> numbered(1);
    auto members = document::object();
    for (const auto& [name, type] : fields) {
      if (auto found = places_in(type, numbered); !found.is_null()) members[name] = found;
    }
    if (members.empty()) return {};
    return with_structs(document::array({std::move(members)}), std::move(numbered));
  }

  [[nodiscard]] document describe_effects() const {
    by_name<schema_type> values;
    for (const auto& [name, effect] : active_.effects) {
      values[name + ".request"] = effect.request;
      values[name + ".result"] = effect.result;
    }
    return describe(values);
  }

 private:
  /// Appends the numbered structs that are missing, and those that they contain.
  [[nodiscard]] document with_structs(document structs, std::vector<std::string> numbered) const {
    while (structs.size() < numbered.size()) {
      auto members = document::object();
      for (const auto& [name, field] : active_.structs.at(numbered[structs.size()])) {
        if (field.is_retired) continue;
        if (auto found = places_in(field.type, numbered); !found.is_null()) members[name] = found;
      }
      structs.push_back(std::move(members));
    }
    return structs;
  }

  static bool has_time(const schema_type& type) {
    return type.unit == "ms since 1970" || std::ranges::any_of(type.element, has_time);
  }

  /// Null if there are none.
  document places_in(const schema_type& type, std::vector<std::string>& numbered) const {
    if (type.kind == type_kind::structure) {
      if (!with_times_.contains(type.name)) return nullptr;
      const auto number = std::ranges::find(numbered, type.name) - numbered.begin();
      if (std::cmp_equal(number, numbered.size())) numbered.push_back(type.name);
      return number;
    }
    if (type.element.empty()) return has_time(type) ? document("time") : document();
    if (type.kind != type_kind::variant) {
      auto inner = places_in(type.element.front(), numbered);
      if (inner.is_null() || type.kind == type_kind::optional) return inner;
      return document::array({std::move(inner)});
    }
    document alternatives;
    for (const auto& [position, name] : type.names) {
      auto inner = places_in(type.element[static_cast<std::size_t>(position)], numbered);
      if (!inner.is_null()) alternatives[name] = std::move(inner);
    }
    return alternatives;
  }

  const schema& active_;
  std::set<std::string> with_times_;
};

document object_with(const document& properties) {
  auto required = document::array();
  for (const auto& property : properties.items()) required.push_back(property.key());
  return {{"type", "object"}, {"required", required}, {"properties", properties}};
}

document json_content(const document& body) {
  return {{"application/json", {{"schema", body}}}};
}

document responses_with(const std::string& description, const document& body) {
  return {{"200", {{"description", description}, {"content", json_content(body)}}},
          {"default",
           {{"description", "An error. A rejection by the handler has status 422."},
            {"content", json_content(component_reference(error_struct_name))}}}};
}

document parameter(const std::string& name, const std::string& in, const std::string& description,
                   const document& type) {
  return {{"name", name},
          {"in", in},
          {"required", in == "path"},
          {"description", description},
          {"schema", type}};
}

document key_schema() {
  return {{"type", "string"}, {"minLength", 1}, {"maxLength", 256}};
}

document range_schema(int minimum, int maximum) {
  return {{"type", "integer"}, {"format", "int32"}, {"minimum", minimum}, {"maximum", maximum}};
}

document key_parameters() {
  return document::array(
      {parameter("key", "path", "The actor's key: 1 to 256 bytes of UTF-8.", key_schema()),
       parameter("key", "query",
                 "The key, if the path has '-' instead. URL parsers remove the keys '.' and '..'.",
                 key_schema())});
}

document timeout_parameter() {
  return parameter("timeout_ms", "query", "How long to try.", range_schema(1, 60'000));
}

document consistency_parameter() {
  return parameter("consistency", "query", "A local read needs no leader, and may be stale.",
                   {{"type", "string"}, {"enum", document::array({"linearizable", "local"})}});
}

bool has_required_field(const schema& active, const schema_type& message) {
  if (message.kind != type_kind::structure) return true;
  return std::ranges::any_of(active.structs.at(message.name),
                             [](const auto& field) { return field.second.is_required; });
}

void allow_async(document& command) {
  const document preference = {{"type", "string"}, {"enum", document::array({"respond-async"})}};
  command["parameters"].push_back(
      parameter("Prefer", "header", "Respond with 202 once the command is stored.", preference));
  command["responses"]["202"] = {{"description", "The command is stored, and will run."},
                                 {"headers", command["responses"]["200"]["headers"]}};
}

void allow_waiting(document& status) {
  status["parameters"].push_back(
      parameter("Prefer", "header",
                "wait=SECONDS holds the query until the run has completed or failed, for at most "
                "50 s. Check the phase in the response.",
                {{"type", "string"}, {"pattern", "^wait=[0-9]+$"}}));
}

document call_operation(const std::string& actor, const std::string& name,
                        const schema_handler& handler, openapi_types& types) {
  auto parameters = key_parameters();
  parameters.push_back(timeout_parameter());
  parameters.push_back(handler.is_query
                           ? consistency_parameter()
                           : parameter("Idempotency-Key", "header",
                                       "A repeat with the same key returns the first response.",
                                       key_schema()));
  auto responses =
      responses_with("The handler's result.",
                     types.describe(handler.result, json_direction::response, actor + '.' + name));
  responses["200"]["headers"]["Troupe-Cursor"] = {
      {"description", "The position from which to watch for later events."},
      {"schema", {{"type", "string"}}}};
  return {{"operationId", actor + "_" + name},
          {"tags", document::array({actor})},
          {"summary", (handler.is_query ? "Query " : "Command ") + name},
          {"parameters", parameters},
          {"requestBody",
           {{"content", json_content(types.describe(handler.message, json_direction::request))}}},
          {"responses", responses}};
}

void describe_start_response(document& call) {
  call["responses"]["200"]["description"] = "Whether a run has begun.";
  call["responses"]["200"]["content"] =
      json_content(object_with({{"started", {{"type", "boolean"}}}}));
}

/// `call` is the operation of that signal alone.
document start_signal_operation(const schema& active, const std::string& actor,
                                const std::string& signal, document call, openapi_types& types) {
  // Not TYPE_start_SIGNAL, which could take the ID of a handler.
  call["operationId"] = actor + "_start_and_signal_" + signal;
  call["summary"] = "Start the run if needed, and send it the signal " + signal;
  document body = {{"type", "object"}, {"additionalProperties", false}};
  const auto add = [&](const char* member, const std::string& handler) {
    const auto& message = active.actors.at(actor).handlers.at(handler).message;
    body["properties"][member] = types.describe(message, json_direction::request);
    if (has_required_field(active, message)) body["required"].push_back(member);
  };
  add("input", "start");
  add("signal", signal);
  call["requestBody"] = {{"content", json_content(body)}, {"required", body.contains("required")}};
  describe_start_response(call);
  return call;
}

/// `call` is the operation of the same start without that option.
document start_again_operation(const std::string& actor, document call) {
  const auto id = call["operationId"].get<std::string>();
  // Not TYPE_start_again, which could take the ID of a signal.
  call["operationId"] = "again_" + id;
  call["summary"] =
      call["summary"].get<std::string>() + "; replace a run of " + actor + " that has ended";
  for (auto& one : call["parameters"]) {
    if (one["name"] == "Idempotency-Key") one["required"] = true;
  }
  return call;
}

document events_operation(const std::string& actor, const document& event) {
  const document text = {{"type", "string"}};
  const auto entry = object_with({{"value", event}, {"cursor", text}});
  const auto page =
      object_with({{"events", {{"type", "array"}, {"items", entry}}}, {"cursor", text}});
  auto parameters = key_parameters();
  parameters.push_back(
      parameter("cursor", "query", "Without it, the current cursor is returned at once.", text));
  parameters.push_back(
      parameter("wait_ms", "query", "How long to wait for an event.", range_schema(0, 60'000)));
  parameters.push_back(
      parameter("limit", "query", "The most events to return.", range_schema(1, 1000)));
  parameters.push_back(timeout_parameter());
  return {{"operationId", actor + "_poll_events"},
          {"tags", document::array({actor})},
          {"summary", "Wait for the events after a cursor"},
          {"parameters", parameters},
          {"responses", responses_with("The events, and the cursor for the next poll.", page)}};
}

/// A field that is named like another parameter of the list needs a prefix.
std::string condition_name(const std::string& field) {
  constexpr std::array<std::string_view, 12> taken{
      "prefix",      "from",       "limit",    "states",   "unset",       "int64",
      "consistency", "timeout_ms", "username", "password", "accessToken", "Authorization"};
  return std::ranges::find(taken, field) == taken.end() ? field : "where." + field;
}

void add_conditions(document& parameters, const schema& active, const schema_actor& actor,
                    openapi_types& types) {
  auto optional_fields = document::array();
  for (const auto& name : actor.indexes) {
    const auto& type = active.structs.at(actor.state.name).at(name).type;
    const bool is_optional = type.kind == type_kind::optional;
    if (is_optional) optional_fields.push_back(name);
    parameters.push_back(parameter(
        condition_name(name), "query", "Only actors whose field " + name + " has this value.",
        types.describe(is_optional ? type.element.front() : type, json_direction::request)));
  }
  if (optional_fields.empty()) return;
  parameters.push_back(parameter("unset", "query", "Only actors in which this field is null.",
                                 {{"type", "string"}, {"enum", optional_fields}}));
}

/// A path has only one GET, so a workflow's list also describes those of its runs.
void add_run_lists(document& parameters, document& page) {
  const document text = {{"type", "string"}};
  const auto version = number_schema({type_kind::unsigned_integer, 32});
  const document number = {{"type", "integer"}, {"format", "int64"}, {"minimum", 0}};
  const auto add = [&](const char* name, const char* description, const document& type) {
    const auto is_same = [&](const document& one) { return one["name"] == name; };
    if (std::any_of(parameters.begin(), parameters.end(), is_same)) return;  // an indexed field
    parameters.push_back(parameter(name, "query", description, type));
    parameters.back()["x-troupe-runs"] = true;
  };
  add("runs", "Returns runs or counts instead of keys. Excludes states, and for counts also limit.",
      {{"type", "string"}, {"enum", document::array({"list", "count"})}});
  add("version", "With runs: only those of this version of the app.", version);
  auto time = number;
  time["maximum"] = (std::int64_t{1} << 53U) - 1;  // tools read it as a double
  add("started_after_ms", "With runs: only those that started at or after this time.", time);
  add("started_before_ms", "With runs: only those that started before this time.", time);

  const auto run = object_with({{"key", text},
                                {"phase", text},
                                {"version", version},
                                {"error", text},
                                {"started_ms", nullable_schema(number)},
                                {"ended_ms", nullable_schema(number)}});
  const auto count = object_with({{"version", version}, {"phase", text}, {"count", number}});
  page["properties"]["runs"] = {{"type", "array"}, {"items", run}};
  page["properties"]["counts"] = {{"type", "array"}, {"items", count}};
  page["required"] = document::array({"next"});
}

document list_operation(const schema& active, const std::string& type, openapi_types& types) {
  const document text = {{"type", "string"}};
  auto parameters = document::array(
      {parameter("prefix", "query", "Only keys that begin with it.", text),
       parameter("from", "query", "The first key to consider: the previous page's next.", text),
       parameter("limit", "query", "The most keys to return.", range_schema(1, 1000)),
       parameter("states", "query", "Whether to return the states too.", {{"type", "boolean"}}),
       timeout_parameter(), consistency_parameter()});
  if (active.has_tenants) {
    parameters[0]["description"] = "Only keys that begin with it. It starts with a tenant's name.";
    parameters[0]["required"] = true;
  }
  add_conditions(parameters, active, active.actors.at(type), types);
  auto page = object_with({{"keys", {{"type", "array"}, {"items", text}}},
                           {"next", {{"type", "string"}, {"nullable", true}}}});
  // The document names no struct that only states use.
  page["properties"]["states"] = {
      {"type", "array"},
      {"description", "The state of each key; null if it is too large."},
      {"items", {{"type", "object"}, {"nullable", true}, {"additionalProperties", true}}}};
  if (active.actors.at(type).is_workflow) add_run_lists(parameters, page);
  return {{"operationId", type + "_list_actors"},
          {"tags", document::array({type})},
          {"summary", "List the actors in the order of their keys"},
          {"parameters", parameters},
          {"responses", responses_with("One page. Its next is null if it is the last.", page)}};
}

void require_int64_strings(document& paths) {
  auto form = parameter("int64", "query", "Makes the response's 64-bit integers strings.",
                        {{"type", "string"}, {"enum", document::array({"string"})}});
  form["required"] = true;
  for (auto& path : paths) {
    for (auto& operation : path) operation["parameters"].push_back(form);
  }
}

/// `a_b` of type `c` and `b` of type `c_a` would otherwise share an ID.
void make_operation_ids_unique(document& paths) {
  by_name<int> uses;
  for (auto& path : paths) {
    for (auto& operation : path) {
      const auto id = operation["operationId"].get<std::string>();
      if (const auto count = ++uses[id]; count > 1) {
        operation["operationId"] = id + "-" + std::to_string(count);
      }
    }
  }
}

}  // namespace

std::string openapi_document(const schema& active, const openapi_options& options) {
  auto paths = document::object();
  openapi_types types(active, options);
  const state_times times(active);
  const auto effect_times = times.describe_effects();
  for (const auto& [type, actor] : active.actors) {
    const auto prefix = "/actors/v1/" + active.app + "/" + type;
    const auto add = [&, is_workflow = actor.is_workflow](const std::string& suffix,
                                                          const char* method, document operation) {
      if (is_workflow) operation["x-troupe-workflow"] = true;
      paths[prefix + suffix][method] = std::move(operation);
    };
    auto list = list_operation(active, type, types);
    if (auto found = times.describe(actor.state); !found.empty()) list["x-troupe-times"] = found;
    const auto table_times = times.describe(actor.tables);
    if (!table_times.empty()) list["x-troupe-table-times"] = table_times;
    if (actor.is_workflow && !effect_times.empty()) list["x-troupe-effect-times"] = effect_times;
    add("", "get", std::move(list));
    for (const auto& [name, handler] : actor.handlers) {
      if (!handler.is_public) continue;
      auto call = call_operation(type, name, handler, types);
      // Otherwise an empty body means {}.
      if (has_required_field(active, handler.message)) call["requestBody"]["required"] = true;
      if (options.has_workers && !handler.is_query) allow_async(call);
      if (actor.is_workflow && handler.is_query && name == "status") allow_waiting(call);
      if (find_signal(active, type, name)) {
        auto both = start_signal_operation(active, type, name, call, types);
        add("/{key}/" + with_key_reuse(start_signal_name(name)), "post",
            start_again_operation(type, both));
        add("/{key}/" + start_signal_name(name), "post", std::move(both));
      }
      if (actor.is_workflow && name == "start") {
        describe_start_response(call);
        add("/{key}/" + with_key_reuse(name), "post", start_again_operation(type, call));
      }
      add("/{key}/" + name, "post", std::move(call));
    }
    if (actor.event.kind == type_kind::nothing) continue;
    add("/{key}/events", "get",
        events_operation(type, types.describe(actor.event, json_direction::response, type)));
  }
  make_operation_ids_unique(paths);
  if (options.wide == int64_form::string) require_int64_strings(paths);

  auto components = types.take_components();
  components[error_struct_name] = object_with({{"code", {{"type", "string"}}},
                                               {"message", {{"type", "string"}}},
                                               {"retriable", {{"type", "boolean"}}}});
  components[error_struct_name]["properties"]["reason"] = {{"type", "string"}};
  components[error_struct_name]["properties"]["leader"] = {{"type", "string"}};

  document all;
  all["openapi"] = "3.0.3";
  all["info"] = {{"title", active.app}, {"version", std::to_string(active.version)}};
  if (!options.base_path.empty()) all["servers"][0]["url"] = options.base_path;
  all["paths"] = std::move(paths);
  all["components"]["schemas"] = std::move(components);
  all["components"]["securitySchemes"]["token"] = {{"type", "http"}, {"scheme", "bearer"}};
  // The empty requirement: a cluster may run without accounts.
  all["security"] = document::array({document::object(), {{"token", document::array()}}});
  return all.dump(2, ' ', false, document::error_handler_t::replace);
}

}  // namespace troupe::durable
