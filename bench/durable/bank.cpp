// Implements run_bank() of scenarios.hpp. Between periods of faults, an audit compares every
// balance with a ledger of the acknowledged transfers.
#include "examples/bank/bank.hpp"

#include <random>
#include <stdexcept>
#include <thread>

#include "bench/durable/scenarios.hpp"
#include "troupe/processes.hpp"

namespace troupe::bench {
namespace {

using namespace std::chrono_literals;

constexpr bank::cents opening_balance = 100;
constexpr auto between_audits = 30s;
constexpr auto between_transfers = 10ms;

struct sent_transfer {
  std::size_t from = 0;
  std::size_t to = 0;
  bank::cents amount = 0;
  std::future<outcome<bank::cents>> result;
};

class audited_bank {
 public:
  explicit audited_bank(const fault_settings& settings)
      : cluster_(settings.program, "bank", {.seed = settings.seed}),
        ledger_(settings.actors, opening_balance),
        random_(settings.seed) {
    for (int i = 0; i < settings.actors; ++i) {
      const auto& account = accounts_.emplace_back(cluster_.ref<bank::account>(std::to_string(i)));
      const auto opened = account.call(bank::deposit{opening_balance}).get();
      if (!opened) throw std::runtime_error(opened.error().message);
    }
  }

  void run_with_faults(std::chrono::seconds time) {
    std::vector<sent_transfer> sent;
    {
      const std::jthread customers([&](const std::stop_token& stop) {
        for (; !stop.stop_requested(); std::this_thread::sleep_for(between_transfers)) {
          sent.push_back(send_transfer());
        }
      });
      cluster_.random_faults(time);
    }
    cluster_.heal();
    for (auto& transfer : sent) record(transfer, cluster_.await(std::move(transfer.result)));
  }

  void audit() {
    if (!cluster_.drain()) throw std::runtime_error("credits are still queued after a minute");
    for (std::size_t i = 0; i < accounts_.size(); ++i) {
      const auto balance = accounts_[i].call(bank::show{}, {.timeout = 1min}).get();
      if (!balance) throw std::runtime_error(balance.error().message);
      if (*balance == ledger_[i]) continue;
      throw std::runtime_error("account " + std::to_string(i) + " has " + std::to_string(*balance) +
                               " instead of " + std::to_string(ledger_[i]));
    }
    ++counts_["audits"];
    // An epoch starts with the first entry of each term.
    const auto now = accounts_.front().read(bank::show{}, {.timeout = 1min}).get();
    if (!now) throw std::runtime_error(now.error().message);
    counts_["terms"] = static_cast<double>(durable::parse_cursor(now->at.text).value().epoch);
  }

  [[nodiscard]] const measurements& counts() const { return counts_; }

 private:
  sent_transfer send_transfer() {
    const auto from = random_() % accounts_.size();
    const auto to = random_() % accounts_.size();
    const auto amount = static_cast<bank::cents>(1 + random_() % opening_balance);
    // Long enough to outlast the faults, so that every transfer has a definite result.
    const call_options options{.timeout = between_audits + 2min};
    return {from, to, amount,
            accounts_[from].call(bank::transfer{accounts_[to].key(), amount}, options)};
  }

  void record(const sent_transfer& transfer, const outcome<bank::cents>& result) {
    if (result) {
      ledger_[transfer.from] -= transfer.amount;
      ledger_[transfer.to] += transfer.amount;
      ++counts_["transfers"];
    } else if (result.error().code == error_code::outcome_unknown) {
      throw std::runtime_error("a transfer has no definite result: " + result.error().message);
    } else {
      ++counts_[result.error().code == error_code::refused ? "rejected" : "not_applied"];
    }
  }

  testing::processes cluster_;
  std::vector<ref<bank::account>> accounts_;
  std::vector<bank::cents> ledger_;
  std::mt19937_64 random_;
  measurements counts_{{"transfers", 0}, {"rejected", 0}, {"not_applied", 0}};
};

}  // namespace

measurements run_bank(const fault_settings& settings) {
  audited_bank audited(settings);
  for (std::chrono::seconds left(settings.seconds); left > 0s; left -= between_audits) {
    audited.run_with_faults(std::min(left, between_audits));
    audited.audit();
  }
  if (audited.counts().at("transfers") == 0) throw std::runtime_error("no transfer succeeded");
  return audited.counts();
}

}  // namespace troupe::bench
