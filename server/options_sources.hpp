// options_sources: collects the values of settings from flags, environment and file, each with its
// source. Knows the names of settings, but does not parse their values.
//
// An empty variable counts as unset, and is logged. A variable loses its byte order mark and final
// line ending. An empty value in a flag or in the file is invalid, except for --context-path. A
// switch written as `--name=` is logged and counts as true, but `--insecure-listen=` and
// `--begin-incomplete=` count as false.
#pragma once

#include <map>
#include <string>
#include <vector>

#include "raft/expected.hpp"
#include "server/options.hpp"

namespace troupe::apps {

/// A setting's value, and its source as an error message names it.
struct given {
  std::string text;
  std::string where;
};

struct given_settings {
  std::map<std::string, given, std::less<>> found;
  /// About input that is accepted but probably a mistake, such as a misspelled variable.
  std::vector<std::string> warnings;
  /// Describes a variable that asks for authentication but has no effect, such as an empty one.
  std::string auth_request;
  std::string tls_request;  ///< likewise for TLS
};

/// The reason as one line, whatever the operator typed.
early_exit bad_setting(const std::string& reason);

/// Flags override the environment, which overrides the file.
raft::expected<given_settings, early_exit> read_given_settings(const program& p, int argc,
                                                               const char* const* argv);

}  // namespace troupe::apps
