// token_rows: the rows that decide which tokens of an account are valid, and what a restore does to
// them. Independent of commands and of HTTP.
//
// They are cluster records: a backup that had them would bring back tokens that have ended since.
// On disk from feature level 4: do not change.
//   "vr" user          → the index of the last restore that changed the account, 8 bytes big-endian
//   "vt" user NUL name → token_record
#pragma once

#include <string>
#include <string_view>

#include "persistence/database/cluster_records.hpp"

namespace troupe::processors::auth {

constexpr std::string_view token_rows_prefix = "vt";

std::string restore_key(std::string_view user);
/// Without a name, the prefix of all tokens of the user.
std::string token_key(std::string_view user, std::string_view name = {});

/// A restore ends all tokens of each account that it adds, removes, or gives another password. The
/// other accounts keep the tokens that they have in the cluster.
persistence::rows_by_key token_rows_after(const persistence::rows_by_key& before,
                                          const persistence::rows_by_key& saved,
                                          raft::log_index restored);

}  // namespace troupe::processors::auth
