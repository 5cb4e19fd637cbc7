// endpoints: which nodes are asked, as a user writes them. Knows nothing of how.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "raft/expected.hpp"

namespace troupe::apps {

/// What an endpoint begins with that is asked over TLS.
constexpr std::string_view tls_scheme = "https://";

/// host:port or https://host:port of each element between commas or blanks, also of one that stands
/// there as in a browser: http://host:port/path. Else what is wrong. `tls_by_default` is for
/// elements without a scheme.
raft::expected<std::vector<std::string>, std::string> read_endpoints(std::string_view list,
                                                                     bool tls_by_default = false);

}  // namespace troupe::apps
