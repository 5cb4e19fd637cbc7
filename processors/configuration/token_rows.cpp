#include "processors/configuration/token_rows.hpp"

#include "processors/fixed_width.hpp"

namespace troupe::processors::auth {

using persistence::rows_by_key;

namespace {

constexpr std::size_t full_row_bytes = sign_outs_per_user_max * fixed_bytes;

/// The offset of the first ID that is not less than `sign_in`.
std::size_t place_of_sign_in(std::string_view row, std::uint64_t sign_in) {
  std::size_t at = 0;
  while (at + fixed_bytes <= row.size() && read_fixed(row.substr(at)) < sign_in) at += fixed_bytes;
  return at;
}

}  // namespace

rows_by_key token_rows_after(const rows_by_key& before, const rows_by_key& saved,
                             raft::log_index restored) {
  rows_by_key rows;
  for (const auto& [key, record] : saved) {
    const auto user = std::string_view(key).substr(1);
    if (!key.starts_with('u') || user.empty()) continue;  // "u" is the number of users
    const auto present = before.find(key);
    if (present == before.end() || present->second != record) {
      // This index exceeds that of every earlier entry, also in the cluster that was saved.
      append_fixed(rows[restore_key(user)], restored.value());
      continue;
    }
    for (const auto& kept : {restore_key(user), sign_outs_key(user)}) {
      if (const auto row = before.find(kept); row != before.end()) rows.insert(*row);
    }
    const auto tokens = token_key(user);
    for (auto at = before.lower_bound(tokens); at != before.end() && at->first.starts_with(tokens);
         ++at) {
      rows.insert(*at);
    }
  }
  return rows;
}

std::string restore_key(std::string_view user) {
  return std::string("vr").append(user);
}

std::string token_key(std::string_view user, std::string_view name) {
  return std::string(token_rows_prefix).append(user).append(1, '\0').append(name);
}

std::string sign_outs_key(std::string_view user) {
  return std::string(sign_out_rows_prefix).append(user);
}

bool is_signed_out(std::string_view row, std::uint64_t sign_in) {
  if (row.size() >= full_row_bytes && sign_in < read_fixed(row)) return true;
  const auto at = place_of_sign_in(row, sign_in);
  return at < row.size() && read_fixed(row.substr(at)) == sign_in;
}

std::string with_sign_out(std::string row, std::uint64_t sign_in) {
  std::string id;
  append_fixed(id, sign_in);
  row.insert(place_of_sign_in(row, sign_in), id);
  if (row.size() > full_row_bytes) row.erase(0, fixed_bytes);
  return row;
}

}  // namespace troupe::processors::auth
