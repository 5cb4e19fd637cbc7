// worker_tables: reads the tables of a worker's actors, as they were when a turn was read. The rows
// are those of C++ actors. Independent of who asks, and of JSON.
//
//   bound   a list of changed rows has at most 999, and 256 KiB. Beyond it none is listed, and the
//           worker drops its cached rows of that table
#pragma once

#include <cstdint>
#include <string_view>

#include "durable/shard/handlers/handler_run.hpp"
#include "durable/turns.hpp"

namespace troupe::durable {

/// See turn::tables_stamp.
std::uint64_t tables_stamp_of(const run_scope& scope, std::string_view type,
                              const actor_record& actor);

found_tables read_tables(const run_scope& scope, const turn_search& search);

}  // namespace troupe::durable
