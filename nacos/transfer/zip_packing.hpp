// zip_packing: packs files into a ZIP archive in memory, with libzip. Independent of what the files
// contain.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "raft/expected.hpp"

namespace troupe::http {

constexpr std::size_t zip_comment_bytes_max = 0xffff;

struct packed_file {
  std::string name;  ///< unique, with '/' between folders
  std::string content;
  std::string comment{};
};

/// `time_ms`: the modification time of all files, since the epoch. `ratio_max`: that of the
/// reader's zip_limits; a file that would exceed it is not compressed. Do not call this on a socket
/// thread.
raft::expected<std::string, std::string> pack_zip(std::vector<packed_file> files,
                                                  std::uint64_t time_ms,
                                                  std::size_t ratio_max = SIZE_MAX);

}  // namespace troupe::http
