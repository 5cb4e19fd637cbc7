// build_record: a node's durable list of the states that it builds for new shards. Until a replica
// starts from such a state, nothing else on the node knows of it. Independent of the states.
//
// The file has group(8) hash(8) for each state, and then a checksum(8).
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "persistence/status.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"

namespace troupe::groups {

/// In the data directory.
inline constexpr const char* build_record_file = "new-shards";

/// Each state's hash, which is 0 until the node has installed all states of that attempt.
using build_record = std::map<raft::group_id, std::uint64_t>;

/// Empty if there is no such file.
raft::expected<build_record, persistence::status> read_build_record(const std::string& path);
/// Atomic and synced. An empty record deletes the file, which needs no free space.
persistence::status write_build_record(const std::string& path, const build_record& record);

}  // namespace troupe::groups
