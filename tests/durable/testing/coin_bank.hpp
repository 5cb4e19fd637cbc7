// coin_bank: tenants that pay each other numbered coins, as a processor and as an app. Each coin is
// in exactly one place, so a lost and a repeated message cannot cancel out. Independent of the
// faults and of who orders the payments.
#pragma once

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "troupe/actor.hpp"
#include "troupe/simulation.hpp"

namespace troupe::durable::coin_bank {

/// This tenant is never removed, and rejects nothing.
inline constexpr const char* treasury = "treasury";

/// The test's command.
struct instruction {
  std::string what{};  ///< open, pay, greet (a payment without a coin) or retire
  int number = 0;      ///< the tenant's life for `open`, and otherwise the payment's ID
  std::string to{};
  std::vector<int> coins{};  ///< only for `open`
  TROUPE_FIELDS(instruction, what, number, to, coins)
};

struct payment {
  int id = 0;  ///< 0 if a retired tenant passes the coin on
  int coin = 0;
  std::string from{};  ///< with the life
  std::string to{};
  int sequence = 0;  ///< rises with each payment of the sender
  TROUPE_FIELDS(payment, id, coin, from, to, sequence)
};

struct purse {
  int life = 0;  ///< 1 for the first tenant of a name; 0 until it is opened
  /// It passes all coins on to the treasury, so that its removal destroys none.
  bool is_retired = false;
  std::vector<int> coins{};
  std::map<std::string, payment> unanswered{};
  int sent = 0;
  std::map<std::string, int> received{};  ///< the last sequence, by sender
  std::vector<int> early{};               ///< the payments that arrived before it was opened
  TROUPE_FIELDS(purse, life, is_retired, coins, unanswered, sent, received, early)
};

enum class planted_bug : std::uint8_t { none, loses_a_message, repeats_a_message };

/// What the replicas report. Nothing that they store depends on it, except on `bug`.
struct audit {
  planted_bug bug = planted_bug::none;
  std::set<std::string> permanent{};    ///< the tenants that are never removed
  std::map<std::string, int> lives{};   ///< by name: the present life, or else the next one
  std::map<int, int> receiver_lives{};  ///< by payment: `lives` of its receiver when it was sent
  std::map<std::string, std::string> violations{};  ///< the first example of each broken rule
  std::map<std::string, int> outcomes{};            ///< how often replicas have seen each
};

/// One form of the bank, in a simulation of its own. Only one may exist at a time.
class bank {
 public:
  bank(bool is_app, const testing::simulation_options& options, audit& findings);

  [[nodiscard]] testing::simulation& cluster() const { return *cluster_; }
  [[nodiscard]] std::string group_of(const std::string& tenant) const;
  /// `done` gets true if it is known to be applied.
  void instruct(const std::string& tenant, const instruction& sent,
                const std::function<void(bool)>& done) const;
  void read(const std::string& tenant, const std::function<void(std::optional<purse>)>& done) const;

 private:
  bool is_app_;
  std::unique_ptr<testing::simulation> cluster_;
};

}  // namespace troupe::durable::coin_bank
