// live_schema: what the engine adds to the schema of a worker app, and which work is the engine's
// (docs/specification/worker-protocol.md#declaring-a-workflow). Independent of what the engine does
// with it.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "durable/encoding/schema.hpp"
#include "durable/protocol.hpp"
#include "durable/workflow/messages.hpp"

namespace troupe::durable {

/// Of the state's field, and the start of all the engine's handlers, timers and tags.
inline constexpr std::string_view live_prefix = "troupe_run";
inline constexpr std::string_view live_child_name = "troupe_run_child";
inline constexpr std::string_view live_cancel_name = "troupe_run_cancel";
inline constexpr std::string_view live_terminate_name = "troupe_run_terminate";
inline constexpr std::string_view live_permit_name = "troupe_run_permit";
inline constexpr std::string_view live_wake_name = "troupe_run_wake";
// From level 7. These are in no schema.
inline constexpr std::string_view live_release_name = "troupe_run_release";
inline constexpr std::string_view live_settled_name = "troupe_run_settled";

/// From level 6, the record with which a worker begins to undo a run travels as an event with this
/// name, and is not stored.
inline constexpr std::string_view undo_record_name = "undo";
/// From level 8, likewise the record with which it gives up children.
inline constexpr std::string_view give_up_record_name = "give_up";

inline constexpr std::string_view acquire_name = "acquire";
inline constexpr std::string_view release_name = "release";

namespace record_flag {
/// Of a delivery: the function has only seen that the step has ended.
inline constexpr std::uint32_t peeks = 128;
}  // namespace record_flag

/// The message of all these handlers but live_child_name.
struct run_note {
  std::string tag{};         ///< names a step of one journal
  std::uint32_t number = 0;  ///< counts that step's requests for a permit
  std::uint32_t max = 0;
  TROUPE_NAMED_FIELDS(run_note, "troupe_run_note", "tag", tag, "number", number, "max", max)
};

struct live_state : run_state {
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): renames a field of the base
  TROUPE_NAMED_FIELDS(live_state, "troupe_live_run", "phase", phase, "version", version, "error",
                      error, "troupe_run", journal)
};

struct live_event : run_event {
  std::uint32_t step = 0;
  std::uint32_t attempt = 0;
  std::string data = "null";  ///< JSON text
  // NOLINTNEXTLINE(bugprone-derived-method-shadowing-base-method): lists the base's fields too
  TROUPE_NAMED_FIELDS(live_event, "troupe_live_event", "phase", phase, "error", error, "step", step,
                      "attempt", attempt, "data", data)
};

/// Gives the workflows of a worker's schema the engine. Error: invalid_argument, if one lacks
/// something that the engine needs.
[[nodiscard]] error add_live_runs(schema& described);
/// Error: invalid_argument, if the worker's own schema has a name of the engine.
[[nodiscard]] error check_reserved_names(const schema& described);

[[nodiscard]] bool has_live_runs(const schema& described);
/// On any engine.
[[nodiscard]] bool has_workflows(const schema& described);
/// Whether the engine may handle work for actors of this type.
[[nodiscard]] bool is_live_type(const schema& described, std::string_view type);
/// Whether the engine handles the item, and not a worker. `state` is that of its actor. `running`
/// decides for a run that does not exist: it differs from `newest` after going back.
[[nodiscard]] bool is_for_engine(const schema& newest, const schema& running, const work_item& item,
                                 std::string_view state);

/// Adds a field to an encoded struct that has fewer than 15. An empty value adds nothing.
std::string with_encoded_field(std::string encoded, std::string_view name, std::string_view value);
/// The response to the query `status`. `result` is empty unless the run has completed.
std::string encode_status(const run_summary& summary, std::string_view result);

}  // namespace troupe::durable
