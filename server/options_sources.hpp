// options_sources: the texts that an operator gave for settings, from flags, environment
// and file, and where each stands. Knows the names of settings, not what their texts mean.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "raft/expected.hpp"
#include "server/options.hpp"

namespace troupe::apps {

/// The text of a setting, and where it stands, as an operator would look for it.
struct given {
  std::string text;
  std::string where;
};

struct given_settings {
  std::map<std::string, given, std::less<>> found;
  /// Variables that look like settings and are none, each with what was probably meant.
  std::vector<std::string> strange_variables;
};

/// "trouped: REASON", in one line whatever the operator typed.
early_exit bad_setting(const std::string& reason);

/// A flag goes before the environment, that before the file.
raft::expected<given_settings, early_exit> read_given_settings(int argc, const char* const* argv);

}  // namespace troupe::apps
