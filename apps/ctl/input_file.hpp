// input_file: reads a file named on the command line. Independent of its format.
#pragma once

#include <string>

#include "apps/ctl/cluster_client.hpp"

namespace troupe::apps {

/// "-" is standard input. Fails as soon as the input exceeds the limit of a request body.
raft::expected<std::string, failure> read_raw_input(const std::string& file);

/// The same for text, which must be UTF-8 (codec/saved_text.hpp). Keeps the line endings.
raft::expected<std::string, failure> read_input(const std::string& file);

}  // namespace troupe::apps
