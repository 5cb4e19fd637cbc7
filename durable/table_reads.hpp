// table_reads: what a worker or an operator asks of an actor's tables, and what a shard returns
// (docs/internals/durable.md#the-cache-of-rows). Independent of JSON and of how rows are stored.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "durable/protocol.hpp"

namespace troupe::durable {

inline constexpr std::size_t table_reads_max = 64;  ///< in one request
inline constexpr std::uint32_t table_page_rows_max = 1000;
/// No further read of a request begins once its rows have this size.
inline constexpr std::uint32_t table_reads_bytes_max = std::uint32_t{4} << 20U;

enum class table_read_kind : std::uint8_t {
  get,   ///< the rows with these `keys`
  find,  ///< the same without their values
  scan,
  scan_reverse,
  /// The row with the one key, and then those that may differ at the stamp in `from`,
  /// which is big-endian. A row that does not exist has an empty value.
  changes,
};

struct table_read {
  actor_address actor{};
  std::optional<std::uint64_t> stamp{};  ///< see turn::tables_stamp; without it, the newest rows
  std::string table{};
  table_read_kind kind = table_read_kind::scan;
  std::vector<std::string> keys{};
  // For a scan.
  std::string from{};
  std::string before{};  ///< empty: up to the last row
  std::uint32_t limit = 0;
};

struct found_row {
  std::string key{};
  std::string value{};
};

struct found_rows {
  /// term_mismatch: this replica cannot show the rows of that stamp. overloaded: it did not fit.
  error failure{};
  std::uint64_t count = 0;  ///< of the whole table
  std::vector<found_row> rows{};
  bool has_more = false;  ///< in the range of a scan, or changes that are not listed
};

/// The reply to a turn_search with `tables`, in their order.
struct found_tables {
  std::vector<found_rows> reads{};
};

}  // namespace troupe::durable
