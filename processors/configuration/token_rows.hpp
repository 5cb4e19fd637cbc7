// token_rows: the rows that decide which tokens of an account are valid, and what a restore does to
// them. Independent of commands and of HTTP.
//
// They are cluster records: a backup that had them would bring back tokens that have ended since.
// On disk from feature level 4: do not change.
//   "vo" user          → the IDs of ended sign-ins, ascending, each 8 bytes big-endian; level 8
//   "vr" user          → the index of the last restore that changed the account, 8 bytes big-endian
//   "vt" user NUL name → token_record
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "persistence/database/cluster_records.hpp"

namespace troupe::processors::auth {

constexpr std::string_view token_rows_prefix = "vt";
constexpr std::string_view sign_out_rows_prefix = "vo";
constexpr std::size_t sign_outs_per_user_max = 100;

std::string restore_key(std::string_view user);
/// Without a name, the prefix of all tokens of the user.
std::string token_key(std::string_view user, std::string_view name = {});
std::string sign_outs_key(std::string_view user);

/// `row` is the value of sign_outs_key(), or empty. IDs rise with time, and a full row also ends
/// every sign-in before its first. So it can drop that one, and needs no clock to stay small.
bool is_signed_out(std::string_view row, std::uint64_t sign_in);
/// For a sign-in that has not ended yet.
std::string with_sign_out(std::string row, std::uint64_t sign_in);

/// A restore ends all tokens of each account that it adds, removes, or gives another password. The
/// other accounts keep the tokens and sign-outs that they have in the cluster.
persistence::rows_by_key token_rows_after(const persistence::rows_by_key& before,
                                          const persistence::rows_by_key& saved,
                                          raft::log_index restored);

}  // namespace troupe::processors::auth
