// result_check: checks a worker's result against a schema. A shard trusts no proposer with that.
// Deterministic, and independent of what is stored.
#pragma once

#include <string>
#include <string_view>

#include "durable/encoding/schema.hpp"
#include "durable/turns.hpp"

namespace troupe::durable {

/// Also finds an internal one. Error: invalid_argument, which lists the known ones.
raft::expected<const schema_handler*, error> find_handler(const schema& active,
                                                          std::string_view type,
                                                          std::string_view name);

/// The table's type, which is a map. Error: invalid_argument, which lists the known ones.
raft::expected<const schema_type*, error> find_table(const schema& active, std::string_view type,
                                                     std::string_view name);
/// Error: refused, if the schema has a table and the level is below 4.
[[nodiscard]] error check_tables_at(const schema& described, codec::group_level level);

/// For next_due_ms(); empty unless the timer repeats.
std::string schedule_of(const worker_action& timer);

/// For an actor of this type. Errors: invalid_argument, too_large.
[[nodiscard]] error check_action(const schema& active, std::string_view type,
                                 const worker_action& action, bool may_reuse_keys = true);
/// For a result that has returned. `handler` is empty if the value is not used.
[[nodiscard]] error check_result(const schema& active, std::string_view type,
                                 std::string_view handler, const item_result& given,
                                 bool may_reuse_keys = true);

/// The error of a handler whose result has this fault.
error invalid_result(const error& fault);

}  // namespace troupe::durable
