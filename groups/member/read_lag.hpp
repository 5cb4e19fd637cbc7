// read_lag: notices that a follower is far behind, as while it waits for a snapshot. Heartbeats do
// not show that, but a read index does. Holds the queries that could then go to another node.
// Independent of how reads are started and served.
//
//   bound    each query holds an admission of its group
#pragma once

#include <deque>
#include <utility>
#include <vector>

#include "groups/messages.hpp"

namespace troupe::groups {

class read_lag {
 public:
  using batch = std::vector<query_request>;

  /// The replica is behind if it has not committed a read index within `timeout`.
  explicit read_lag(clock::duration timeout) : timeout_(timeout) {}

  /// For a read index above the commit index. If the queries `may_move`, it takes those that have
  /// the time for another attempt.
  void add(raft::log_index index, batch& queries, bool may_move, clock::time_point now) {
    awaited_read read{index, now + timeout_, {}};
    for (auto& query : may_move ? std::exchange(queries, {}) : batch{}) {
      const bool has_time = is_behind_ || query.deadline > read.until;
      (has_time ? read.queries : queries).push_back(std::move(query));
    }
    if (reads_.empty() || !read.queries.empty()) reads_.push_back(std::move(read));
  }

  /// Calls `serve(index, queries)` for the reads that are committed now. Returns the queries that
  /// should go elsewhere.
  template <class Serve>
  [[nodiscard]] batch update(raft::log_index commit, clock::time_point now, const Serve& serve) {
    for (; !reads_.empty() && reads_.front().index <= commit; reads_.pop_front()) {
      serve(reads_.front().index, std::move(reads_.front().queries));
    }
    is_behind_ = !reads_.empty() && now >= reads_.front().until;
    return is_behind_ ? take_queries(1) : batch{};
  }
  /// Returns all queries, and forgets their indexes.
  [[nodiscard]] batch clear() {
    is_behind_ = false;
    return take_queries(0);
  }

  [[nodiscard]] bool is_waiting() const { return !reads_.empty(); }
  [[nodiscard]] bool is_behind() const { return is_behind_; }
  /// The latest time for the next update().
  [[nodiscard]] clock::time_point next_deadline() const {
    return reads_.empty() || is_behind_ ? clock::time_point::max() : reads_.front().until;
  }

 private:
  struct awaited_read {
    raft::log_index index;
    clock::time_point until;
    batch queries;
  };

  batch take_queries(std::size_t reads_kept) {
    batch all;
    for (auto& read : reads_) {
      for (auto& query : std::exchange(read.queries, {})) all.push_back(std::move(query));
    }
    reads_.resize(reads_kept);
    return all;
  }

  clock::duration timeout_;
  std::deque<awaited_read> reads_;  ///< oldest first
  bool is_behind_ = false;
};

}  // namespace troupe::groups
