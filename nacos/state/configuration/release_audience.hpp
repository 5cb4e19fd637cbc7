// release_audience: for whom a release of a configuration is: everybody, some addresses (a beta),
// or those who send a tag. One rule for whoever reads, waits or is told. Knows nothing of where
// releases are kept. nacos-interfaces#releases.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::processors::config {

/// Values are in the log: never renumber.
enum class audience_kind : std::uint8_t { everybody = 0, beta = 1, tag = 2 };

struct audience {
  audience_kind kind = audience_kind::everybody;
  /// Of a beta: addresses with commas between them. Of a tag: the tag.
  std::string_view who;
  friend bool operator==(const audience&, const audience&) = default;
};

struct config_reader {
  std::string_view address;
  std::string_view tag;  ///< that he sends with everything; empty: none
};

bool reaches(const audience& to, const config_reader& who);

/// What the releases of one configuration differ by, in the order in which they count: there is one
/// beta, and one for each tag. Empty for everybody's.
std::string name_of(const audience& to);

}  // namespace troupe::processors::config
