// table_json: the JSON of table keys, of workers' reads
// (docs/specification/worker-protocol.md#tables) and of the tables in an inspection. Independent of
// HTTP, and of where rows are read.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "durable/encoding/json.hpp"
#include "durable/table_reads.hpp"
#include "durable/workers/registration.hpp"

namespace troupe::durable {

class json_object;

/// The bytes of the member `name`, which sort as the table's keys do. Throws bad_member.
std::string row_key_in(const json_object& in, std::string_view name, const schema_type& table);

struct parsed_reads {
  std::string worker{};
  std::string registration{};  ///< its name
  registration_ptr app{};      ///< without it, `reads` has not been read
  std::vector<table_read> reads{};
};

/// Accepts any bytes. `find` returns null for an unknown registration. Errors: invalid_argument,
/// too_large.
raft::expected<parsed_reads, error> parse_reads(
    std::string_view json, const std::function<registration_ptr(const std::string&)>& find);
std::string write_reads(const schema& active, const std::vector<table_read>& reads,
                        const std::vector<found_rows>& found, fidelity detail);

/// What an operator asks for. Without a `table`, it is the start of each.
struct wanted_tables {
  std::optional<std::string> table{};
  std::optional<std::string> after{};  ///< a key; an integer is in decimal
  std::uint32_t limit = 0;
};

/// Empty if the actor's type is unknown or has no tables. Error: invalid_argument.
raft::expected<std::vector<table_read>, error> reads_for_inspection(const schema& active,
                                                                    const actor_address& actor,
                                                                    const wanted_tables& wanted);
/// An object by table.
std::string write_inspected_tables(const schema& active, const std::vector<table_read>& reads,
                                   const std::vector<found_rows>& found, json_form form);

}  // namespace troupe::durable
