// release_audience: which clients a release of a configuration targets: all, a list of addresses
// (beta), or those that send a tag. Reads, long polls and pushes share this rule. Independent of
// where releases are stored. nacos/behaviour#releases.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace troupe::processors::config {

/// Values are in the log: never renumber.
enum class audience_kind : std::uint8_t { everybody = 0, beta = 1, tag = 2 };

struct audience {
  audience_kind kind = audience_kind::everybody;
  /// For a beta release, comma-separated addresses; for a tag release, the tag.
  std::string_view who;
  friend bool operator==(const audience&, const audience&) = default;
};

struct config_reader {
  std::string_view address;
  std::string_view tag;  ///< sent with every request; empty: none
};

bool reaches(const audience& to, const config_reader& who);

/// The name that distinguishes the releases of one configuration, sorted by precedence. There is
/// one beta release and one per tag. Empty for the release to all clients.
std::string name_of(const audience& to);

}  // namespace troupe::processors::config
