// cluster: nodes that run the real founding rules, process choice and Raft core in virtual time,
// and the checks on them. Disks are synchronous and logs are never compacted: the protocol
// simulation covers both. Independent of what the operator does.
#pragma once

#include <deque>
#include <memory>
#include <variant>

#include "tests/simulation/chance.hpp"
#include "tests/simulation/operations/machine.hpp"
#include "tests/simulation/trace.hpp"

namespace troupe::simulation::operations {

inline constexpr std::uint32_t timeout_ticks = 12;

class cluster {
 public:
  cluster(std::uint64_t seed, trace& story);

  // ---- hosting.cpp ------------------------------------------------------------------------
  /// Stops the machine's process first, if it has one.
  void start(machine& m);
  void stop(machine& m);
  void wipe(machine& m);
  void tick();
  /// Carries out all that the replica's core wants.
  void flush(machine& m, std::uint32_t group);
  /// The data of a configuration entry: the addresses and storage IDs of its members.
  raft::bytes book_of(const machine& m, const raft::configuration& peers);
  /// The data of an entry that differs from every other.
  raft::bytes unique_data();

  // ---- linking.cpp ------------------------------------------------------------------------
  [[nodiscard]] bool is_linked(const machine& a, const machine& b) const {
    return links_[a.address][b.address].is_open;
  }
  /// Whether `a` accepts Raft messages from `b`.
  [[nodiscard]] bool accepts(const machine& a, const machine& b) const;
  /// Whether `a` lets `b` connect.
  [[nodiscard]] static bool admits(const machine& a, const machine& b);
  static void learn(machine& m, const peer_records& book);

  // ---- checking.cpp -----------------------------------------------------------------------
  /// The running replica that leads in the highest term, foreign ones aside; null if none.
  machine* leader_of(std::uint32_t group);
  /// Whether the machine has a replica of the real cluster's first group.
  [[nodiscard]] static bool has_history(const machine& m);
  /// The group's founding or, while it has none, those that may still be chosen.
  [[nodiscard]] std::vector<codec::founding> possible_foundings(std::uint32_t group) const;
  /// Every configuration that may be in force in a group, now or later.
  [[nodiscard]] std::vector<raft::configuration> possible_configurations() const;
  /// Whether the replica is its own, and has applied the group's newest configuration.
  [[nodiscard]] bool has_applied_configuration(const machine& m, std::uint32_t group) const;
  void check_change(const machine& leader, const raft::configuration& target,
                    std::uint64_t asked_at) const;
  /// A rescue gives up the entries that `survivor` does not have.
  void forget_beyond(const machine& survivor, std::uint32_t group);
  [[nodiscard]] std::string describe() const;

  /// The machine that is meant to be this node.
  machine& node(raft::node_id id) { return machines[addresses.at(id)]; }

  chance random;
  std::uint64_t now = 0;
  std::vector<machine> machines;  ///< one for each node id, and one for a clone
  std::map<raft::node_id, std::uint32_t> addresses;
  std::map<raft::node_id, std::uint64_t> additions;  ///< peer_record::added of the next addition
  std::vector<raft::node_id> founders;
  std::array<raft::entries, group_count> chosen;  ///< applied somewhere, and so acknowledged
  std::array<std::optional<codec::founding>, group_count> founded;
  machine* first_founder = nullptr;  ///< it has just become the first to hold a group
  bool has_late_joiner = false;  ///< a node has just learned of a founding that it is not part of

 private:
  struct report {
    std::vector<codec::process_claim> claims;
    std::shared_ptr<const codec::founding_state> state;  ///< null: unchanged
    std::uint64_t round = 0;
    bool is_response = false;
  };
  struct group_message {
    std::uint32_t group = 0;
    raft::message message;
  };
  struct frame {
    std::uint64_t due = 0;
    std::variant<report, group_message> body;
  };
  struct link {
    bool is_open = false;
    std::uint64_t open_at = 0;  ///< the last tick in which it was
    std::uint64_t dial_at = 0;
    std::uint64_t sent_version = 0;
    std::deque<frame> frames;
  };

  // ---- hosting.cpp ------------------------------------------------------------------------
  void start_replica(machine& m, std::uint32_t group);
  void run_replica(machine& m, std::uint32_t group);
  void apply(machine& m, std::uint32_t group, const raft::entry_ptr& e);
  static void mark_removed_peers(machine& m);
  [[nodiscard]] groups::founding_inputs founding_inputs_of(const machine& m) const;
  void run_founder(machine& m);
  void save_foundings(machine& m);

  // ---- linking.cpp ------------------------------------------------------------------------
  void run_links(machine& m);
  void dial(machine& from, machine& to);
  void reject(machine& m, const machine& by);
  void close(machine& a, machine& b);
  void post(const machine& from, const machine& to, std::variant<report, group_message> body);
  void send(const machine& from, std::uint32_t group, raft::message message);
  void send_report(machine& from, const machine& to, std::uint64_t round, bool is_response);
  void receive(machine& m, machine& from, report& r);
  void receive(machine& m, machine& from, group_message& g);
  void exchange_reports(machine& m);
  void notify_replicas(machine& m, raft::node_id peer);

  // ---- checking.cpp -----------------------------------------------------------------------
  void check_applied(const machine& m, std::uint32_t group, const raft::entry_ptr& e);
  void check_foundings(const machine& m);
  static void check_delivery(const machine& m, const machine& from, std::uint32_t group);
  void check_processes() const;

  trace& story_;
  std::uint64_t numbers_ = 0;  ///< the last that was used for storage IDs and entries
  std::uint32_t write_interval_ticks_;
  std::uint32_t quiesce_after_ticks_;
  std::vector<std::vector<link>> links_;
  std::vector<peer_records> books_;                      ///< configuration entries index these
  std::vector<codec::founding_state> founding_entries_;  ///< and founding entries these
};

}  // namespace troupe::simulation::operations
