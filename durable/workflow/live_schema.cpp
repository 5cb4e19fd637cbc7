#include "durable/workflow/live_schema.hpp"

#include <algorithm>
#include <utility>

#include "durable/encoding/start_signal.hpp"
#include "durable/encoding/value_codec.hpp"
#include "durable/encoding/value_reader.hpp"
#include "durable/workflow/messages.hpp"
#include "durable/workflow/schema_lookup.hpp"

namespace troupe::durable {

struct live_status : run_summary {
  TROUPE_NAMED_FIELDS(live_status, "troupe_live_status", "phase", phase, "version", version,
                      "error", error, "cancel_requested", cancel_requested, "started_ms",
                      started_ms, "ended_ms", ended_ms, "steps", steps, "queued_signals",
                      queued_signals, "waiting_for", waiting_for, "troupe_undone", undone)
};

namespace {

const schema_type live_text{type_kind::text};
const schema_type live_count{type_kind::unsigned_integer, 32};
const schema_type live_sequence{type_kind::unsigned_integer, 64};

template <class T>
schema_field live_field(schema_type type, const T& default_value) {
  return {std::move(type), raft::bytes(encode_value(default_value))};
}

schema_type live_struct(std::string_view name) {
  return {.kind = type_kind::structure, .name = std::string(name)};
}

/// Checks values in which no field has its default against the worker's types.
error check_live_workflow(const schema& described, const std::string& name) {
  const auto invalid = [&](const std::string& why) {
    return error{error_code::invalid_argument, "workflow " + name + ": " + why, {}};
  };
  for (const auto* const handler : {"start", "cancel", "resume", "status", "steps"}) {
    if (handler_in(described, name, handler) == nullptr) {
      return invalid(std::string("has no handler ") + handler);
    }
  }
  const auto& type = described.actors.at(name);
  if (type.expiry_ms != 0) return invalid("cannot have expiry_ms");
  if (type.event.kind != type_kind::structure) return invalid("its event must be a struct");
  if (result_type_of(described, name) == nullptr) return invalid("its status has no result");
  const awaited_step wait{1, "sleep", "a", "a", 1};
  const described_step step{wait, "failed", 1, 1, "1", "1", "a", true};
  const auto running = std::string(run_phase::running);
  const struct {
    const char* what;
    const schema_type& type;
    std::string value;
  } samples[] = {
      // NOLINT(modernize-avoid-c-arrays): its element type has no name
      {"its state", type.state, encode_value(live_state{{running, 1, "a", {}}})},
      {"its event", type.event, encode_value(run_event{running, "a"})},
      {"its status", type.handlers.at("status").result,
       encode_status({running, 1, "a", true, 1, 1, 1, 1, {wait}}, {})},
      {"its steps", type.handlers.at("steps").result, encode_value(step_page{"1", {step}, 1})}};
  for (const auto& one : samples) {
    const auto why = check_value(described, one.type, one.value);
    if (why.code != error_code::ok) return invalid(one.what + (" does not fit: " + why.message));
  }
  return {};
}

}  // namespace

error check_reserved_names(const schema& described) {
  const auto reserved = [](const std::string& name) {
    return error{error_code::invalid_argument, name + ": the name is reserved; choose another", {}};
  };
  for (const auto& [name, type] : described.actors) {
    if (!type.is_workflow) continue;
    if (described.structs.at(name).contains(live_prefix)) return reserved(name + ".troupe_run");
    for (const auto& [handler, unused] : type.handlers) {
      if (handler.starts_with(live_prefix)) return reserved((name + '.').append(handler));
    }
  }
  return {};
}

error add_live_runs(schema& described) {
  const auto note = live_struct(run_note::troupe_name());
  const auto limit = std::string(limit_type);
  for (const auto& name : {note.name, limit}) {
    if (described.structs.contains(name)) {
      return {error_code::invalid_argument, name + ": the name is reserved; choose another", {}};
    }
  }
  if (!has_workflows(described)) return {};
  for (auto& [name, type] : described.actors) {
    if (!type.is_workflow) continue;
    if (auto why = check_live_workflow(described, name); why.code != error_code::ok) return why;
    described.structs.at(name).emplace(live_prefix, live_field({type_kind::bytes}, raft::bytes()));
    auto& event = described.structs.at(type.event.name);
    event["step"] = event["attempt"] = live_field(live_count, 0U);
    event["data"] = live_field({type_kind::text, 0, std::string(json_unit)}, std::string("null"));
    type.handlers.emplace(live_child_name, schema_handler{type.handlers.at("start").message,
                                                          *result_type_of(described, name)});
    for (const auto handler :
         {live_cancel_name, live_terminate_name, live_permit_name, live_wake_name}) {
      type.handlers.emplace(handler, schema_handler{note, {}});
    }
  }
  const auto count = live_field(live_count, 0U);
  const auto sequence = live_field(live_sequence, 0U);
  described.structs[note.name] = {
      {"tag", live_field(live_text, std::string())}, {"number", count}, {"max", count}};
  described.structs[limit] = {
      {"max", count}, {"held", count}, {"first", sequence}, {"next", sequence}};
  auto& permits = described.actors[limit];
  permits.state = live_struct(limit);
  for (const auto handler : {acquire_name, release_name}) {
    permits.handlers.emplace(handler, schema_handler{note, {}});
  }
  return {};
}

bool has_live_runs(const schema& described) {
  return described.actors.contains(limit_type) &&
         std::ranges::any_of(described.actors, [](const auto& one) {
           return one.second.is_workflow && one.second.handlers.contains(live_wake_name);
         });
}

bool has_workflows(const schema& described) {
  return std::ranges::any_of(described.actors,
                             [](const auto& one) { return one.second.is_workflow; });
}

bool is_live_type(const schema& described, std::string_view type) {
  if (type == limit_type) return has_live_runs(described);
  const auto found = described.actors.find(type);
  return found != described.actors.end() && found->second.is_workflow &&
         found->second.handlers.contains(live_wake_name);
}

bool is_for_engine(const schema& newest, const schema& running, const work_item& item,
                   std::string_view state) {
  if (!is_live_type(newest, item.actor.type)) return false;
  const auto& label = item.kind == work_kind::timer      ? item.timer_name
                      : item.kind == work_kind::response ? item.tag
                                                         : item.name;
  if (item.actor.type == limit_type || label.starts_with(live_prefix)) return true;
  if (is_extended_start(item.name)) return true;
  if (!state.empty()) {
    const auto stored = decode_value<live_state>(state);
    if (!stored || !stored->phase.empty()) return stored && stored->journal.size() != 0;
  }
  // An SDK's own engine has other handlers with this prefix.
  const bool is_public = item.kind != work_kind::timer && item.kind != work_kind::response &&
                         !item.name.starts_with("troupe_");
  return is_public && is_live_type(running, item.actor.type);
}

std::string with_encoded_field(std::string encoded, std::string_view name, std::string_view value) {
  if (value.empty()) return encoded;
  // Fields are in the order of their names, and so few that the first byte has their count.
  value_reader in(encoded);
  std::size_t offset = 1;
  for (auto left = in.map({}); left > 0 && in.text({}) < name; --left) {
    const auto skipped = in.skip({});
    offset = static_cast<std::size_t>(skipped.data() + skipped.size() - encoded.data());
  }
  ++encoded.front();
  encoded.insert(offset, encode_value(std::string(name)).append(value));
  return encoded;
}

std::string encode_status(const run_summary& summary, std::string_view result) {
  return with_encoded_field(encode_value(live_status{summary}), "result", result);
}

}  // namespace troupe::durable
