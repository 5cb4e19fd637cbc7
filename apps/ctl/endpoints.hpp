// endpoints: parses the endpoint list that a user passes. Independent of requests.
#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "raft/expected.hpp"

namespace troupe::apps {

/// The prefix of an endpoint that uses TLS.
constexpr std::string_view tls_scheme = "https://";

/// Splits the list at commas and blanks, and returns host:port or https://host:port for each
/// element, or an error. URLs such as http://host:port/path are accepted, and only they may omit
/// the port. `tls_by_default` applies to elements without a scheme. The SDKs follow the same rules,
/// and tests/sdk/access_cases.json has the cases for all three.
raft::expected<std::vector<std::string>, std::string> read_endpoints(std::string_view list,
                                                                     bool tls_by_default = false);

}  // namespace troupe::apps
