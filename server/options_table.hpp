// options_table: which settings a server has: name, default, limits and meaning of each,
// and how its text becomes a value. The help and docs/reference/settings.md are made from it. Knows
// nothing of flags, of the environment and of files.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "raft/expected.hpp"
#include "server/options.hpp"
#include "server/options_values.hpp"

namespace troupe::apps {

/// What most settings do without.
struct setting_details {
  std::uint64_t least = 0;  ///< of a number
  std::uint64_t most = 0;   ///< of a number; 0: it is none
  unit counted_in = unit::none;
  const char* otherwise = "";  ///< what holds when it is not set and has no `fallback`
  bool is_secret = false;      ///< no complaint repeats it
  bool listens = false;        ///< an address that needs protection beyond loopback
  bool waives_check = false;   ///< a switch that an empty value must not turn on
};

struct setting {
  const char* section;     ///< where help and page show it
  const char* name;        ///< the flag, the key in the file, and (in capitals) the variable
  const char* value_name;  ///< empty: a switch
  const char* fallback;    ///< null: required; empty: none
  const char* help;
  /// The error is a reason that completes the sentence `--name is "text": …`.
  std::function<raft::expected<void, std::string>(const setting& self, trouped_options& options,
                                                  const std::string& text)>
      assign;
  setting_details more{};
};

/// The settings of every server, grouped by section.
std::vector<setting> server_settings();

/// What parse() needs to know about the program.
struct program {
  std::string name = "trouped";
  std::string version{};      ///< empty: only Troupe's is shown
  std::string description{};  ///< empty: a general one
  std::vector<setting> settings = server_settings();
  /// From a module: describes a variable that asks for authentication but has no effect.
  std::string auth_request{};
  std::string tls_request{};  ///< likewise for TLS
};

/// Moves a parsed value into its field, or returns the reason why there is none.
template <class T, class Field>
raft::expected<void, std::string> store(parsed<T> value, Field& field) {
  if (!value) return raft::unexpected<std::string>(value.error());
  field = static_cast<Field>(*std::move(value));
  return {};
}

/// "what it is (1 to 256; default 5)"
std::string help_of(const setting& s);

/// TROUPE_LOG_LEVEL for log-level.
std::string variable_of(const std::string& name);

}  // namespace troupe::apps
