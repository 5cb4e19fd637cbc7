#include "durable/workers/older_workers.hpp"

#include <stdexcept>

#include "durable/encoding/json_shapes.hpp"
#include "durable/encoding/unknown_fields.hpp"
#include "durable/protocol_fields.hpp"
#include "durable/workflow/held_runs.hpp"
#include "durable/workflow/live_run.hpp"
#include "durable/workflow/live_schema.hpp"
#include "durable/workflow/schema_lookup.hpp"

namespace troupe::durable {
namespace {

/// The type of the record's value, if the worker must understand all of it; otherwise null.
///
/// A signal or handler that the worker lacks is one for which its code does not wait. Results count
/// only after going back: otherwise the worker is an old caller of new handlers, like any client.
const schema_type* type_to_understand(const schema& worker, std::string_view workflow,
                                      const run_record& record, bool has_gone_back) {
  if (record.kind == record_kind::start || record.kind == record_kind::signal) {
    const auto* const handler =
        handler_in(worker, workflow, record.kind == record_kind::start ? "start" : record.name);
    return handler == nullptr ? nullptr : &handler->message;
  }
  if (!has_gone_back || record.kind != record_kind::result ||
      record.how != as_how(step_state::completed)) {
    return nullptr;
  }
  const auto* const handler = handler_in(worker, record.type, record.name);
  return handler == nullptr ? nullptr : &handler->result;
}

/// The key of a result's JSON Schema. An input or a signal is a struct, whose fields have their
/// own.
std::string place_of_result(const schema& worker, const run_record& record) {
  const auto* const status =
      record.name == live_child_name ? handler_in(worker, record.type, "status") : nullptr;
  if (status != nullptr) return status->result.name + "/result";
  return std::string(record.type).append(".").append(record.name);
}

/// `shapes` is null if `json` values do not count.
bool is_too_new_for(const schema& worker, json_shapes* shapes, const schema_type& type,
                    const run_record& record) {
  try {
    const auto found = known_part_of(worker, type, record.value);
    return found.has_unknown_field || found.has_unknown_name ||
           (shapes != nullptr &&
            !shapes->fits(place_of_result(worker, record), type, record.value));
  } catch (const std::runtime_error&) {
    return false;  // the worker gets a corrupt value as `unreadable`
  }
}

}  // namespace

bool may_be_too_new(const schema& worker, const turn& read) {
  if (!read.basis.is_of_run() || read.state.empty()) return false;
  const auto versions = decode_fields<run_versions>(read.state);
  return versions && worker.version < versions->newest;
}

std::optional<turn> turn_for_older_worker(const registration& app, turn read) {
  const auto& worker = app.schema;
  const auto versions = decode_fields<run_versions>(read.state).value();
  if (worker.version < versions.needed && !versions.has_attempts) return std::nullopt;
  auto page = decode_turns<run_page>(read.items.front().payload);
  if (!page) return read;  // writing it as JSON reports the error
  const bool has_gone_back = versions.active < versions.newest;
  // No version may know an extra member of a `json` value. That is reason enough to wait after
  // going back, but not to move a run from the code that `keep_runs` keeps for it.
  json_shapes shapes(worker, app.json_schemas);
  auto* const checked_shapes = has_gone_back ? &shapes : nullptr;
  std::string records;
  for (codec::field_reader in(page->records); in.bytes_left() > 0;) {
    const auto number = static_cast<std::uint32_t>(in.integer("number"));
    auto record = read_record(in);
    if (!in.ok()) return read;
    const auto* const type =
        type_to_understand(worker, read.basis.actor.type, record, has_gone_back);
    if (type != nullptr && is_too_new_for(worker, checked_shapes, *type, record)) {
      if (!versions.has_attempts) return std::nullopt;
      record = {.kind = record_kind::resume, .time_ms = record.time_ms};
    }
    add_to_page(records, number, record);
  }
  (*page).records = std::move(records);
  read.items.front().payload = encode_turns(*page);
  return read;
}

}  // namespace troupe::durable
