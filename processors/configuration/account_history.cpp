#include "processors/configuration/account_history.hpp"

#include <algorithm>
#include <ranges>

#include "processors/configuration/account_messages.hpp"
#include "processors/configuration/import_marks.hpp"
#include "processors/configuration/token_rows.hpp"
#include "processors/fixed_width.hpp"

namespace troupe::processors::auth {

namespace {

using persistence::rows_by_key;

constexpr const char* history_key = "a";
constexpr const char* went_back_key = "vb";
constexpr const char* were_kept_key = "vk";
constexpr const char* taken_from_key = "vs";

struct history {
  std::uint64_t id = 0;
  std::uint64_t changed = 0;  ///< a log index
};

history decode_history(std::string_view stored) {
  if (stored.size() != 2 * fixed_bytes) return {};
  return {read_fixed(stored), read_fixed(stored.substr(fixed_bytes))};
}

std::uint64_t number_in_row(const rows_by_key& rows, std::string_view key,
                            std::size_t position = 0) {
  const auto found = rows.find(key);
  const auto start = position * fixed_bytes;
  if (found == rows.end() || found->second.size() < start + fixed_bytes) return 0;
  return read_fixed(std::string_view(found->second).substr(start));
}

history history_in(const rows_by_key& rows) {
  const auto found = rows.find(history_key);
  auto read = found == rows.end() ? history{} : decode_history(found->second);
  read.changed = std::max(read.changed, number_in_row(rows, went_back_key));
  return read;
}

/// Without the row "u", which counts them.
auto user_rows_in(const rows_by_key& rows) {
  return std::ranges::subrange(rows.upper_bound("u"), rows.lower_bound("v"));
}

/// For accounts without an ID, where the salted hashes must tell: a backup of these accounts has
/// each password that was set before it.
bool has_earlier_passwords(const rows_by_key& before, const persistence::saved_rows& saved) {
  const auto changed = history_in(before).changed;
  return std::ranges::all_of(user_rows_in(before), [&](const auto& row) {
    const auto record = decode_record(row.second);
    const auto found = saved.rows.find(row.first);
    // A later restore has set this password, and the accounts have changed or gone back since.
    const auto restored = number_in_row(before, restore_key(row.first.substr(1)));
    return (record && record->revision > saved.at) ||
           (restored > saved.at.value() && restored <= changed) ||
           (found != saved.rows.end() && found->second == row.second);
  });
}

bool descends_from(const rows_by_key& before, const persistence::saved_rows& saved) {
  const bool has_users = !user_rows_in(before).empty();
  // Otherwise the cluster would lose its administrator, and wait for a new one.
  if (user_rows_in(saved.rows).empty()) return has_users;
  const auto here = history_in(before);
  const auto there = history_in(saved.rows);
  if (here.id != there.id || here.changed < there.changed) return false;
  if (here.id != 0) return true;
  // These came from an earlier backup of the same cluster, and have no later change on record.
  const auto taken_at = number_in_row(before, taken_from_key, 1);
  const bool is_later_backup =
      number_in_row(before, taken_from_key) < saved.at.value() && saved.at.value() < taken_at;
  if (is_later_backup && here.changed < taken_at) return false;
  return has_users && has_earlier_passwords(before, saved);
}

rows_by_key account_rows_after(const rows_by_key& before, const persistence::saved_rows& saved,
                               raft::log_index restored, bool may_go_back) {
  const bool goes_back = descends_from(before, saved);
  if (goes_back && !may_go_back) {
    auto rows = before;
    rows.erase(were_kept_key);
    const std::ranges::subrange data_rows(before.begin(), before.lower_bound("v"));
    if (!std::ranges::equal(data_rows, saved.rows)) rows.emplace(were_kept_key, "");
    return rows;
  }
  auto rows = token_rows_after(before, saved.rows, restored);
  rows.insert(saved.rows.begin(), saved.rows.end());
  // A backup from between the two is no newer than this state.
  if (goes_back) append_fixed(rows[went_back_key], restored.value());
  append_fixed(rows[taken_from_key], saved.at.value());
  append_fixed(rows[taken_from_key], restored.value());
  return rows;
}

}  // namespace

void note_account_change(persistence::state_batch& batch, raft::log_index index,
                         std::uint64_t new_id) {
  const auto id = decode_history(batch.get(history_key).value_or("")).id;
  std::string row;
  append_fixed(row, id != 0 ? id : new_id);
  append_fixed(row, index.value());
  batch.put(history_key, row);
}

void note_revocation_for_group(persistence::state_batch& batch) {
  const auto changed = decode_history(batch.get(history_key).value_or("")).changed;
  note_account_change(batch, raft::log_index{changed + 1}, 0);
}

persistence::dependent_keys keys_of_accounts() {
  return {{history_key, std::string(1, account_marks_letter), "o", "p", "u"},
          "v",
          were_kept_key,
          account_rows_after};
}

}  // namespace troupe::processors::auth
