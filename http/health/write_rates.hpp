// write_rates: how many entries each group commits per second, from the commit indexes of earlier
// surveys. Only requests take samples, so it costs nothing while no operator is looking.
// Independent of clocks and formats. Not thread-safe.
//
// Limit: two samples, of 16 bytes for each group.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <utility>
#include <vector>

#include "cluster/health/group_table.hpp"

namespace troupe::http {

class write_rates {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  /// One rate for each row, since a call between a second and a minute ago. None without such a
  /// call, and for a group that had no leader then or has none now.
  std::vector<std::optional<double>> update(const std::vector<health::group_row>& rows,
                                            time_point now);

 private:
  struct sample {
    time_point at;
    /// The hash of a group's name and its commit index, sorted.
    std::vector<std::pair<std::uint64_t, std::uint64_t>> commits;
  };

  std::optional<sample> older_;
  std::optional<sample> newer_;
};

}  // namespace troupe::http
