// founding_file: DIR/foundings, the durable part of a node's founding_state. Blocks.
#pragma once

#include <string>

#include "codec/founding.hpp"
#include "persistence/status.hpp"
#include "raft/expected.hpp"

namespace troupe::groups {

/// The state without what a node finds out again at each start.
codec::founding_state durable_part(codec::founding_state state);
persistence::status write_foundings(const std::string& path, const codec::founding_state& state);
/// Empty if there is no such file. Fails with the reason.
raft::expected<codec::founding_state, std::string> read_foundings(const std::string& path);

}  // namespace troupe::groups
