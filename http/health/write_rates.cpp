#include "http/health/write_rates.hpp"

#include <algorithm>

#include "codec/group_name.hpp"

namespace troupe::http {

std::vector<std::optional<double>> write_rates::update(const std::vector<health::group_row>& rows,
                                                       time_point now) {
  constexpr std::chrono::seconds interval_min{1};
  constexpr std::chrono::seconds interval_max{60};
  const auto key_of = [](const health::group_row& row) {
    return codec::group_id_of(row.name).value();
  };
  if (!newer_ || now - newer_->at >= interval_min) {
    older_ = std::exchange(newer_, sample{now, {}});
    for (const auto& row : rows) {
      if (!row.commit.is_none()) newer_->commits.emplace_back(key_of(row), row.commit.value());
    }
    std::ranges::sort(newer_->commits);
  }
  std::vector<std::optional<double>> rates(rows.size());
  if (!older_ || now - older_->at > interval_max) return rates;
  const std::chrono::duration<double> interval = now - older_->at;
  for (std::size_t i = 0; i < rows.size(); ++i) {
    const auto key = key_of(rows[i]);
    const auto commit = rows[i].commit.value();
    const auto was = std::ranges::lower_bound(older_->commits, std::pair{key, std::uint64_t{0}});
    // A lower index is that of another group with the same name.
    if (was == older_->commits.end() || was->first != key || commit < was->second) continue;
    rates[i] = static_cast<double>(commit - was->second) / interval.count();
  }
  return rates;
}

}  // namespace troupe::http
