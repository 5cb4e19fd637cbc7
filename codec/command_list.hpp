// command_list: the data of a request that carries several channel commands. Each is its size in
// four bytes, big-endian, followed by the command. That is on the wire: do not change it.
// Independent of what the commands mean.
#pragma once

#include <optional>
#include <span>
#include <vector>

#include "raft/bytes.hpp"

namespace troupe::codec {

raft::bytes encode_command_list(std::span<const raft::bytes> commands);
/// The results lie in `list`. Nullopt if it is malformed or empty.
std::optional<std::vector<raft::bytes>> decode_command_list(const raft::bytes& list);

}  // namespace troupe::codec
