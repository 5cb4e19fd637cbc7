// options_file: the lines of a configuration file as names and texts, each with its line.
// Knows neither which settings there are nor what their texts mean.
#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <vector>

#include "raft/expected.hpp"

namespace troupe::apps {

struct file_line {
  std::size_t number = 0;  ///< from 1
  std::string name;        ///< as it stands there, without quotes
  std::string text;        ///< without quotes; the elements of a list with commas between them
};

struct file_fault {
  std::size_t line = 0;
  std::string reason;
};

/// `name = value`, one a line, in any encoding that text_as_saved reads. A value may stand in
/// quotes, where nothing has a meaning but their end, or be a list in brackets over several lines.
/// '#' and ';' begin a comment. A name alone is a switch that is on.
raft::expected<std::vector<file_line>, file_fault> read_lines(std::string_view bytes);

}  // namespace troupe::apps
