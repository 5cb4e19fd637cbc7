// bank_ledger: the processor of the kind `bank`, whose groups transfer units to each other, and the
// record of what its replicas have done. It finds messages that are lost, repeated, out of order or
// misdelivered. Independent of nodes and time.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <string>

#include "troupe/processor.hpp"

namespace troupe::simulated {

class bank_ledger {
 public:
  static constexpr std::int64_t initial_units = 1'000;
  /// A receiver rejects the multiples of this.
  static constexpr std::int64_t rejected_units = 7;

  explicit bank_ledger(std::function<void(const std::string& why)> fail) : fail_(std::move(fail)) {}

  /// Any query returns the balance.
  std::shared_ptr<processor> make_processor(const std::string& group, raft::group_id id);

  /// A command that sends `units` to `to`, which passes them on to `next` unless that is empty.
  std::string transfer(std::int64_t units, const std::string& to, const std::string& next = {});

  /// From now on, the messages for this name are meant for this group.
  void opened(const std::string& group, raft::group_id id);
  /// Before the group's removal is requested.
  void closing(const std::string& group);
  [[nodiscard]] const std::map<std::string, raft::group_id>& open() const { return open_; }

  /// A message that is neither received nor returned; empty if there is none.
  [[nodiscard]] std::string in_flight() const;
  /// With no message in flight: the sum of the open groups' balances.
  [[nodiscard]] std::int64_t expected_total() const;

 private:
  class bank;
  struct account {
    raft::log_index applied;  ///< by any replica
    std::int64_t balance = initial_units;
    std::map<raft::group_id, raft::log_index> last_received;  ///< when each sender had sent that
    bool is_removed = false;
  };
  struct message {
    raft::group_id sender;
    raft::log_index sent_at;
    raft::group_id meant_for;  ///< none: the name was free, or its group was being removed
    std::int64_t units = 0;
    bool has_arrived = false;
    bool is_credited = false;  ///< to its receiver, or back to its sender
  };

  void note_arrival(const std::string& name, raft::group_id receiver);
  void note_credit(const std::string& name);

  std::function<void(const std::string&)> fail_;
  std::map<std::string, raft::group_id> open_;
  std::map<raft::group_id, account> accounts_;
  std::map<std::string, message> messages_;
  std::uint64_t transfers_ = 0;
};

}  // namespace troupe::simulated
