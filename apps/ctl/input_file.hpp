// input_file: the bytes of a file that is named on the command line. Knows nothing of what they
// are.
#pragma once

#include <string>

#include "apps/ctl/cluster_client.hpp"

namespace troupe::apps {

/// "-" is standard input. Reading ends with a failure as soon as there is more than a node takes.
raft::expected<std::string, failure> read_input(const std::string& file);

}  // namespace troupe::apps
