// ledger: the processor that every simulated group runs, and the record of what clients were told
// and what replicas have done. It finds splits and lost writes. Independent of nodes and time.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "troupe/group.hpp"
#include "troupe/processor.hpp"

namespace troupe::simulated {

class ledger {
 public:
  explicit ledger(std::function<void(const std::string& why)> fail) : fail_(std::move(fail)) {}

  /// Counts how often each command was applied. Any query returns all counts.
  std::shared_ptr<processor> make_processor(const std::string& group, raft::group_id id);

  /// If set, it gives the right time, and the groups of kinds are timed: each command then sets a
  /// deadline, of a moment or of two days. The query `due` returns the earliest, or nothing.
  std::function<time_point()> now;
  /// How far a command's time may be from that.
  static constexpr std::chrono::seconds time_error_max{3};

  /// The index of the group's last command.
  [[nodiscard]] raft::log_index last_command(raft::group_id id);
  /// The response to a query that has waited must have every command up to its index.
  void check_read(raft::group_id id, const response& read);

  /// Returns a command that is unlike all others.
  std::string begin_write(const std::string& group);
  void end_write(const std::string& group, const std::string& command, const result& outcome);
  /// `counts` is the response to a linearizable query, after the last write has ended.
  void compare(const std::string& group, std::string_view counts);
  /// An operator has deleted the group.
  void forget(const std::string& group);
  /// The same for a shard of a worker app, which a node may still run until it learns of that.
  void retire(const std::string& group, raft::group_id id);

 private:
  class counter;
  class timed_counter;
  struct replica_history {
    std::map<raft::log_index, std::string> applied;
    std::map<raft::log_index, time_point> times;  ///< also of expiries
    std::map<raft::term, raft::node_id> leaders;
    bool is_retired = false;
  };
  struct history {
    raft::group_id id;
    std::map<std::string, error_code> writes;
  };

  std::function<void(const std::string&)> fail_;
  std::map<std::string, history> groups_;
  std::map<raft::group_id, replica_history> replicas_;
  std::uint64_t writes_ = 0;
};

}  // namespace troupe::simulated
