// options_file: parses a settings file into names and values with line numbers. Independent of
// which settings exist and what their values mean.
//
// The file is UTF-8, with an optional byte order mark and any line endings. Other bytes, even in a
// comment, are an error that gives the line and column. Names are case-insensitive, and may have
// '_' for '-'. A ':' may replace the '='. Quoted text has no escapes, and may contain a '#'.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "raft/expected.hpp"

namespace troupe::apps {

struct file_line {
  std::size_t number = 0;  ///< from 1
  std::string name;        ///< as written, without quotes
  std::string text;        ///< without quotes; list elements are joined by commas
};

struct file_fault {
  std::size_t line = 0;
  std::string reason;
};

/// One `name = value` per line, with any line endings. A value may be quoted, without escapes, or
/// be a list in brackets that spans lines. '#' and ';' start a comment. A name without a value
/// enables a switch.
raft::expected<std::vector<file_line>, file_fault> read_lines(std::string_view text);

}  // namespace troupe::apps
