// checkpoints: chooses the few digests that a replica reports, out of one per command. Pure.
//
// Under load two replicas are never at the same index, and they report at different moments. So
// each prefers the commands at which the index crosses a high power of two: replicas pick the same
// ones without having to agree on them.
#pragma once

#include <algorithm>
#include <array>
#include <bit>
#include <cstddef>
#include <limits>
#include <optional>
#include <vector>

#include "codec/replica_report.hpp"

namespace troupe::actors {

/// The checkpoints of one interval: the best few, and the last one.
class checkpoint_window {
 public:
  /// `previous` is the index of the command before `at`.
  void add(raft::log_index previous, const codec::checkpoint& at) {
    offer({static_cast<int>(std::bit_width(previous.value() ^ at.index.value())), at});
    last_ = at;
  }
  /// The digests before any command: the base for comparing the next replies.
  void add_base(const codec::checkpoint& at) {
    offer({std::numeric_limits<int>::max(), at});
    last_ = at;
  }
  void add(const checkpoint_window& later) {
    for (const auto& each : later.best_) offer(each);
    if (later.last_) last_ = later.last_;
  }

  /// In ascending order.
  [[nodiscard]] std::vector<codec::checkpoint> chosen() const {
    std::vector<codec::checkpoint> all;
    if (!last_) return all;
    for (const auto& each : best_) {
      if (each.rank > 0) all.push_back(each.at);
    }
    all.push_back(*last_);
    std::ranges::sort(all, {}, &codec::checkpoint::index);
    all.erase(std::unique(all.begin(), all.end()), all.end());
    return all;
  }

 private:
  struct ranked {
    int rank = 0;  ///< 0: unused
    codec::checkpoint at;
  };

  void offer(const ranked& candidate) {
    if (candidate.rank <= worst_rank_) return;
    *std::ranges::min_element(best_, {}, &ranked::rank) = candidate;
    worst_rank_ = std::ranges::min_element(best_, {}, &ranked::rank)->rank;
  }

  std::array<ranked, 4> best_{};
  int worst_rank_ = 0;  ///< of best_
  std::optional<codec::checkpoint> last_;
};

}  // namespace troupe::actors
