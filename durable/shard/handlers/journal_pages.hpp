// journal_pages: reads a run's journal for an export, in bounded pages. Independent of JSON.
//
// The first page fixes where the journal ends. Records are only appended, so all pages together are
// the journal of that moment, however the run has gone on since.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "durable/turns.hpp"

namespace troupe::durable {

struct run_scope;

struct journal_row {
  std::string table{};
  std::string key{};
  std::string value{};
};

struct journal_page {
  // Only in the first page.
  std::string state{};  ///< empty if the actor does not exist
  std::uint32_t state_version = 0;
  std::string seed{};                 ///< of a live run
  std::uint32_t earlier_version = 0;  ///< likewise

  std::string records{};            ///< of a live run, as in a run_page
  std::vector<journal_row> rows{};  ///< of a C++ run: those that a replay reads
  std::string damage{};             ///< why a live run's journal cannot be read
  std::string next{};               ///< `from` for the next page; empty after the last
};

/// Errors: invalid_argument; refused if `from` is of a journal that the run no longer has.
raft::expected<journal_page, error> read_journal_page(const run_scope& scope,
                                                      const wanted_journal& wanted);

std::string encode_journal_page(const journal_page& page);
/// Accepts any bytes. Error: invalid_argument.
raft::expected<journal_page, error> decode_journal_page(std::string_view bytes);

}  // namespace troupe::durable
