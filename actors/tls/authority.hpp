// authority: a small certificate authority in a directory, for a cluster that has no other. Knows
// nothing of nodes, and keeps no record of what it has signed.
//
//   authority.pem, authority.key   made when both are missing, never replaced
//   NAME.pem, NAME.key             each replaced at once, never half written
#pragma once

#include <string>
#include <vector>

#include "raft/expected.hpp"

namespace troupe::actors {

constexpr int authority_days = 7'300;

struct wanted_certificate {
  std::string name;                ///< of its files, and its subject
  std::vector<std::string> hosts;  ///< names and IP addresses; at least one
  int days = 0;                    ///< from now until it expires
};

/// Makes the directory and the authority where they are missing, and a new P-256 key with a
/// certificate for each of `wanted`. The paths that were written, or what is wrong; with a wrong
/// host nothing is written.
raft::expected<std::vector<std::string>, std::string> issue_certificates(
    const std::string& directory, const std::vector<wanted_certificate>& wanted);

}  // namespace troupe::actors
