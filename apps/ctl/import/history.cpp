#include "apps/ctl/import/history.hpp"

#include <algorithm>
#include <charconv>
#include <map>

#include "apps/ctl/import/inventory.hpp"
#include "apps/ctl/time_text.hpp"

namespace troupe::apps::importing {
namespace {

using nlohmann::json;

constexpr std::string_view change_mark = "(Nacos change ";

std::uint64_t leading_number(std::string_view text) {
  std::uint64_t number = 0;
  std::from_chars(text.data(), text.data() + text.size(), number);
  return number;
}

/// Milliseconds or "2024-05-06T07:08:09.123+08:00", depending on the server's version and settings.
std::int64_t time_at(const json& object, const char* name) {
  const auto value = object.value(name, json());
  if (value.is_number_unsigned() && value != 0) return value.get<std::int64_t>();
  const auto text = text_at(object, name);
  auto ms = read_time_ms(text);
  if (!ms) ms = read_time_ms(text + 'Z');
  return ms ? std::max<std::int64_t>(0, *ms) : unknown_time_ms;
}

struct history_row {
  change made;
  char operation = 'U';
};

/// Excludes beta and tag rows, and duplicates from overlapping pages.
std::map<std::uint64_t, history_row> rows_by_id(const json& rows) {
  std::map<std::uint64_t, history_row> all;
  for (const auto& row : rows) {
    if (text_at(row, "publishType") == "gray") continue;
    const auto id = leading_number(text_at(row, "id"));
    all[id] = {
        {id, time_at(row, "lastModifiedTime"), text_at(row, "srcUser"), text_at(row, "srcIp")},
        text_at(row, "opType")[0]};
  }
  return all;
}

}  // namespace

replay_plan plan_replay(const json& rows, const json& current, std::optional<std::uint64_t> known) {
  const auto all = rows_by_id(rows);
  replay_plan plan;
  // A change whose content is not known yet. Initially, one that Nacos has trimmed.
  std::optional<change> open;
  if (!known && !all.empty()) {
    open = change{0, std::min(time_at(current, "createTime"), all.begin()->second.made.time_ms)};
  }
  for (const auto& [id, row] : all) {
    if (known && id <= *known) continue;
    if (open && row.operation != 'I') plan.earlier.push_back({*open, id});
    open = row.made;
    if (row.operation != 'D') continue;
    plan.earlier.push_back({row.made, std::nullopt});
    open.reset();
  }
  plan.last =
      open.value_or(change{all.empty() ? 0 : all.rbegin()->first, time_at(current, "modifyTime"),
                           text_at(current, "createUser"), text_at(current, "createIp")});
  return plan;
}

std::string marked_address(const change& c) {
  auto text = c.address.empty() ? std::string() : c.address + ' ';
  return text.append(change_mark) + std::to_string(c.id) + ')';
}

std::optional<std::uint64_t> change_in(std::string_view address) {
  const auto at = address.rfind(change_mark);
  if (at == std::string_view::npos) return std::nullopt;
  return leading_number(address.substr(at + change_mark.size()));
}

}  // namespace troupe::apps::importing
