// journal_rows: the tables and keys of a journal's rows. Independent of their values.
//
//   troupe_journal   r segment:u32   records, written once; segments count from 0
//                    s step:u32      a step, in a worker app; see journal_storage.cpp
//                    a step:u32      arguments above shown_bytes_max, until the step has completed
//   troupe_results   step            in C++, a result that does not fit into the journal
//   troupe_signals   name, a space, and a number in decimal; see signal_queue.hpp
//   troupe_next      `input` and `hash` for the next run
//
// A run's other tables belong to run_progress, run_waiters, earlier_steps, earlier_children and
// held_children.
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
