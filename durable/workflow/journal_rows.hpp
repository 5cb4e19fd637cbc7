// journal_rows: the tables and keys of a journal's rows (docs/specification/journal.md).
// Independent of their values.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "codec/big_endian.hpp"

namespace troupe::durable {

inline constexpr std::string_view journal_table = "troupe_journal";
/// Has the results that do not fit into a C++ run, by step number in decimal.
inline constexpr std::string_view spilled_table = "troupe_results";
inline constexpr char segment_row = 'r';
inline constexpr char step_row = 's';

inline std::string journal_row_key(char kind, std::uint32_t number) {
  std::string key(1 + sizeof(number), kind);
  codec::store_big_endian(number, key.data() + 1);
  return key;
}

}  // namespace troupe::durable
