// authority: a minimal certificate authority (CA) in a directory, for clusters without one.
// Independent of nodes; keeps no record of what it has signed.
//
//   authority.pem, authority.key   created if both are missing, never replaced
//   NAME.pem, NAME.key             each replaced atomically
#pragma once

#include <string>
#include <vector>

#include "raft/expected.hpp"

namespace troupe::actors {

constexpr int authority_days = 7'300;

struct wanted_certificate {
  std::string name;                ///< file name and subject
  std::vector<std::string> hosts;  ///< names and IP addresses; at least one
  int days = 0;                    ///< validity from now
};

/// Creates the directory and the CA if they are missing, and a new P-256 key and certificate for
/// each of `wanted`. Returns the written paths or an error. Writes nothing if a host is invalid.
raft::expected<std::vector<std::string>, std::string> issue_certificates(
    const std::string& directory, const std::vector<wanted_certificate>& wanted);

}  // namespace troupe::actors
