// parked_queries: the queries that an FSM caller holds until its replica has applied an index. A
// group may have tens of thousands, so one that is ready, late or abandoned is found without
// visiting the others. Independent of actors and clocks. Only `notify` may run on another thread.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <utility>
#include <vector>

#include "actors/messages.hpp"

namespace troupe::actors {

class parked_queries {
 public:
  struct parked {
    raft::log_index needed;
    waiting_query query;
  };

  /// `notify` asks for a call of drop_abandoned(), once for any number of queries.
  void on_abandoned(std::function<void()> notify);
  void add(raft::log_index needed, waiting_query query);

  [[nodiscard]] bool empty() const { return queries_.empty(); }
  /// These two require a query.
  [[nodiscard]] raft::log_index first_needed() const { return queries_.begin()->first.first; }
  [[nodiscard]] clock::time_point first_deadline() const { return deadlines_.begin()->first; }

  /// By index, and then in the order of their arrival.
  [[nodiscard]] std::vector<waiting_query> take_ready(raft::log_index applied);
  [[nodiscard]] std::vector<parked> take_late(clock::time_point now);
  void drop_abandoned();
  /// Visits every query.
  void drop_if(const std::function<bool(const waiting_query&)>& is_dropped);

 private:
  using key = std::pair<raft::log_index, std::uint64_t>;
  struct abandoned_keys;

  waiting_query take(key at);

  std::map<key, waiting_query> queries_;
  std::set<std::pair<clock::time_point, key>> deadlines_;
  std::uint64_t last_number_ = 0;
  std::shared_ptr<abandoned_keys> abandoned_;
};

}  // namespace troupe::actors
