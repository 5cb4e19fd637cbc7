// pending_reads: the linearizable queries that wait for a read index, batched by read round, and
// the replica's own read that shows when it has caught up.
#pragma once

#include <cstdint>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "groups/messages.hpp"
#include "raft/core.hpp"

namespace troupe::groups {

class pending_reads {
 public:
  using batch = std::vector<query_request>;

  /// Requests one read index for all `queries`. Returns them if the core rejects the read.
  [[nodiscard]] batch start(raft::core& core, batch queries) {
    const raft::read_id id{next_id_++};
    if (!core.read(id)) return queries;
    waiting_.emplace(id, std::move(queries));
    return {};
  }

  /// Reads once after the start: that index covers everything that was committed before.
  void check_catch_up(raft::core& core) {
    if (caught_up_at_ || !catch_up_id_.is_none() || core.soft().leader.is_none()) return;
    const raft::read_id id{next_id_++};
    if (core.read(id)) catch_up_id_ = id;
  }
  [[nodiscard]] bool has_caught_up(raft::log_index applied) const {
    return caught_up_at_ && applied >= *caught_up_at_;
  }

  /// Returns the queries to serve at `read.index`.
  [[nodiscard]] batch ready(const raft::read_ready& read) {
    if (read.id == catch_up_id_) caught_up_at_ = read.index;
    return take(read.id);
  }
  /// Returns the queries to retry.
  [[nodiscard]] batch failed(raft::read_id id) {
    if (id == catch_up_id_) catch_up_id_ = {};
    return take(id);
  }
  [[nodiscard]] batch take_all() {
    batch all;
    for (auto& [id, queries] : std::exchange(waiting_, {})) {
      for (auto& query : queries) all.push_back(std::move(query));
    }
    return all;
  }

 private:
  batch take(raft::read_id id) {
    auto found = waiting_.extract(id);
    return found ? std::move(found.mapped()) : batch{};
  }

  std::unordered_map<raft::read_id, batch> waiting_;
  std::uint64_t next_id_ = 1;
  raft::read_id catch_up_id_;
  std::optional<raft::log_index> caught_up_at_;
};

}  // namespace troupe::groups
