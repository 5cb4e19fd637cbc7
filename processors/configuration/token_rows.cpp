#include "processors/configuration/token_rows.hpp"

#include "processors/fixed_width.hpp"

namespace troupe::processors::auth {

using persistence::rows_by_key;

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
    if (const auto last = before.find(restore_key(user)); last != before.end()) rows.insert(*last);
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

}  // namespace troupe::processors::auth
