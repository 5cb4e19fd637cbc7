// A history of payments between tenants, under faults, removals, backups and restores. It checks
// the channels' guarantees for both forms; README.md lists them.
#include <algorithm>
#include <catch2/catch.hpp>
#include <numeric>

#include "durable/testing/simulated_cluster.hpp"
#include "durable/testing/simulated_replica.hpp"
#include "tests/durable/testing/coin_bank.hpp"

namespace troupe::durable::coin_bank {
namespace {

using namespace std::chrono_literals;

struct history_options {
  bool is_app = false;
  int seed = 1;
  int tenants = 6;
  int rounds = 2;  ///< each has faults, a backup and a restore
  planted_bug bug = planted_bug::none;
};

class history {
 public:
  explicit history(const history_options& options)
      : options_(options),
        random_(static_cast<std::uint64_t>(options.seed), raft::node_id{1}),
        audit_{options.bug},
        bank_(options.is_app,
              {.nodes = options.seed % 3 == 0 ? 5 : 3,
               .replicas = options.seed % 3 == 0 ? 3 : 0,
               .seed = options.seed},
              audit_),
        cluster_(bank_.cluster()) {
    for (int i = 0; i < options.tenants; ++i) {
      const auto& name = names_.emplace_back(i == 0 ? treasury : 't' + std::to_string(i));
      audit_.lives[name] = 1;
      if (i % 3 == 0) audit_.permanent.insert(name);
    }
  }

  audit run() {
    open_all(true);
    for (int round = 0; round < options_.rounds && audit_.violations.empty(); ++round) {
      const auto name = "round " + std::to_string(round);
      start_load();
      suffer(10s);
      const auto saved = back_up();
      const auto lives = audit_.lives;
      suffer(5s);
      check_at_rest(name);
      restore(saved, (options_.seed + round) % 2 == 0);
      audit_.lives = lives;
      open_all(false);
      check_at_rest("the backup of " + name);
    }
    return audit_;
  }

 private:
  static constexpr int coins_each = 5;
  using step = std::function<void()>;
  /// Gets a function to call with its success.
  using attempted = std::function<void(const std::function<void(bool)>&)>;

  int below(int bound) {
    return static_cast<int>(random_.below(static_cast<std::uint32_t>(bound)));
  }
  const std::string& any_name() {
    return names_[static_cast<std::size_t>(below(options_.tenants))];
  }
  void after(int longest_ms, step next) {
    cluster_.cluster().events().after(1ms * (1 + below(longest_ms)), std::move(next));
  }
  void until_done(const attempted& attempt, const step& next) {
    attempt([this, attempt, next](bool is_done) {
      is_done ? next() : after(200, [this, attempt, next] { until_done(attempt, next); });
    });
  }
  void report(const std::string& rule, const std::string& example) {
    audit_.violations.try_emplace(rule, example);
  }

  // Tenants.

  void open(const std::string& name, const std::vector<int>& coins, const step& next) {
    const auto group = bank_.group_of(name);
    const auto create = [this, group](const auto& done) {
      if (group == treasury) return done(true);
      cluster_.catalog().create_group(group,
                                      [done](const error& e) { done(e.code == error_code::ok); });
    };
    until_done(create, [this, name, coins, next] {
      const instruction opening{.what = "open", .number = audit_.lives[name], .coins = coins};
      until_done([this, name, opening](const auto& done) { bank_.instruct(name, opening, done); },
                 next);
    });
  }

  /// Also creates those that are missing.
  void open_all(bool with_coins) {
    int first_coin = 1;
    for (const auto& name : names_) {
      std::vector<int> coins(with_coins ? coins_each : 0);
      std::ranges::iota(coins, std::exchange(first_coin, first_coin + coins_each));
      changing_.insert(name);
      open(name, coins, [this, name] { changing_.erase(name); });
    }
    await_changes();
  }

  /// A refund for a removed tenant is lost with it, so it first waits for those that have a coin.
  void retire(const std::string& name, const step& next) {
    const auto is_empty = [this, name](const auto& done) {
      bank_.read(name, [done](const std::optional<purse>& own) {
        const auto has_coin = [](const auto& waiting) { return waiting.second.coin != 0; };
        done(own && std::ranges::none_of(own->unanswered, has_coin));
      });
    };
    until_done([this, name](const auto& done) { bank_.instruct(name, {"retire"}, done); },
               [this, is_empty, next] { until_done(is_empty, next); });
  }

  void replace(const std::string& name) {
    const auto remove = [this, group = bank_.group_of(name)](const auto& done) {
      cluster_.catalog().remove_group(group,
                                      [done](const error& e) { done(e.code == error_code::ok); });
    };
    const auto create_again = [this, name] {
      ++audit_.lives[name];
      ++audit_.outcomes["removed"];
      after(below(2) == 0 ? 1 : 2000,
            [this, name] { open(name, {}, [this, name] { changing_.erase(name); }); });
    };
    retire(name, [this, remove, create_again] { until_done(remove, create_again); });
  }

  void await_changes() {
    if (cluster_.run_until([this] { return changing_.empty(); }, 3min)) return;
    FAIL("the tenant " << *changing_.begin() << " is not removed or created");
  }

  // Load and faults.

  void start_load() {
    is_paying_ = true;
    is_replacing_ = true;
    if (!std::exchange(has_load_, true)) load();
  }

  /// Half of the payments go to a tenant that is being replaced, if there is one.
  void load() {
    after(200, [this] { load(); });
    if (!is_paying_) return;
    const auto any_changing = [this] {
      return *std::next(changing_.begin(), below(static_cast<int>(changing_.size())));
    };
    for (int pair = 0; pair <= options_.tenants / 20; ++pair) {
      const bool is_farewell = !changing_.empty() && below(4) == 0;
      const auto from = is_farewell ? any_changing() : below(4) == 0 ? treasury : any_name();
      const auto to = !changing_.empty() && below(2) == 0 ? any_changing() : any_name();
      for (int count = 1 + below(3); count > 0; --count) {
        ++paying_;
        bank_.instruct(from, {is_farewell ? "greet" : "pay", ++last_payment_, to},
                       [this](bool /*is_applied*/) { --paying_; });
      }
      if (!is_replacing_ || below(10) != 0) continue;
      const auto& name = any_name();
      if (!audit_.permanent.contains(name) && changing_.insert(name).second) replace(name);
    }
  }

  void suffer(std::chrono::milliseconds time) {
    cluster_.random_faults(time / 2);
    cluster_.heal();
    cluster_.run_for(time / 4);
    const int paused = 1 + below(cluster_.nodes());
    cluster_.pause(paused);
    cluster_.random_faults(time / 4);
    cluster_.resume(paused);
    cluster_.heal();
    cluster_.run_for(time / 4);
  }

  /// Every second backup has a node that restarts, and so forgets the pause.
  testing::simulation::backup_ptr back_up() {
    const bool has_fault = below(2) == 0;
    if (has_fault) after(10, [this] { cluster_.restart(1 + below(cluster_.nodes())); });
    const int removed = audit_.outcomes["removed"];
    const auto saved = cluster_.backup();
    if (saved->attempts > 1 && !has_fault && removed == audit_.outcomes["removed"]) {
      report("a pause makes a backup consistent", std::to_string(saved->attempts) + " attempts");
    }
    return saved;
  }

  /// Messages of the discarded history are in flight meanwhile.
  void restore(const testing::simulation::backup_ptr& saved, bool is_in_place) {
    is_paying_ = true;
    cluster_.run_for(1s);
    if (!is_in_place) {
      cluster_.restore(saved);
      if (options_.is_app) cluster_.start_app();
      return;
    }
    for (const auto& name : names_) {
      const auto group = bank_.group_of(name);
      if (std::ranges::contains(saved->groups, group, &group_identity::name)) continue;
      REQUIRE(cluster_.await(cluster_.catalog().remove_group(group)).code == error_code::ok);
    }
    const int asleep = 1 + below(cluster_.nodes());
    cluster_.pause(asleep);
    cluster_.restore_in_place(saved);
    cluster_.resume(asleep);
  }

  // Checks.

  void check_at_rest(const std::string& when) {
    is_replacing_ = false;
    await_changes();
    is_paying_ = false;
    REQUIRE(cluster_.run_until([this] { return paying_ == 0; }, 1min));
    if (!cluster_.drain()) return report("queues drain", when);
    std::map<int, int> places;
    for (const auto& [name, own] : read_all()) {
      for (const int coin : own.coins) ++places[coin];
      if (own.unanswered.empty()) continue;
      const auto& paid = own.unanswered.begin()->second;
      report("every payment is answered", when + ", from " + paid.from + " to " + paid.to);
    }
    for (int coin = 1; coin <= options_.tenants * coins_each; ++coin) {
      const auto example = when + ", coin " + std::to_string(coin);
      if (places[coin] == 0) report("no coin is lost", example);
      if (places[coin] > 1) report("no coin is doubled", example);
    }
    for (const auto number : cluster_.cluster().directory().groups()) {
      const auto* const leader = cluster_.cluster().ready_leader_of(number);
      if (leader == nullptr) continue;
      const auto summary = leader->replica().channel_summary();
      if (summary.rows_after_sweep != 0) ++audit_.outcomes["swept"];
      if (summary.gaps == 0) continue;
      report("no gap", when + ", in " + cluster_.cluster().directory().at(number).name);
    }
  }

  std::map<std::string, purse> read_all() {
    std::map<std::string, purse> all;
    for (const auto& name : names_) {
      const auto read = [this, &all, name](const auto& done) {
        bank_.read(name, [&all, name, done](const std::optional<purse>& own) {
          if (own) all[name] = *own;
          done(own.has_value());
        });
      };
      until_done(read, [] {});
    }
    REQUIRE(cluster_.run_until([&] { return all.size() == names_.size(); }, 1min));
    return all;
  }

  history_options options_;
  raft::chance random_;
  audit audit_;
  std::vector<std::string> names_;
  std::set<std::string> changing_;  ///< being removed or created
  int last_payment_ = 0;
  int paying_ = 0;  ///< instructions in flight
  bool has_load_ = false;
  bool is_paying_ = false;
  bool is_replacing_ = false;
  bank bank_;  ///< behind what its callbacks use
  testing::simulation& cluster_;
};

/// Returns how often each outcome was seen.
std::map<std::string, int> check_history(const history_options& options) {
  CAPTURE(options.is_app, options.seed, options.tenants);
  const auto found = history(options).run();
  for (const auto& [rule, example] : found.violations) FAIL_CHECK(rule << ": " << example);
  return found.outcomes;
}

}  // namespace

TEST_CASE("payments between tenants conserve all coins through faults, removals and restores",
          "[channels]") {
  const bool is_app = GENERATE(false, true);
  std::map<std::string, int> outcomes;
  for (int seed = 1; seed <= 3; ++seed) {
    for (const auto& [what, count] : check_history({is_app, seed})) outcomes[what] += count;
  }
  for (const char* what : {"received", "rejected", "no receiver", "removed"}) {
    CAPTURE(is_app, what);
    CHECK(outcomes[what] > 5);
  }
}

TEST_CASE("payments conserve all coins while the rows of removed tenants are swept", "[channels]") {
  CHECK(check_history({.seed = 4, .tenants = 45, .rounds = 1}).contains("swept"));
}

TEST_CASE("the history of payments finds a lost and a repeated message", "[channels]") {
  const bool is_app = GENERATE(false, true);
  const auto violations_with = [&](planted_bug bug) {
    return history({.is_app = is_app, .tenants = 3, .rounds = 1, .bug = bug}).run().violations;
  };
  CHECK(violations_with(planted_bug::loses_a_message).contains("no coin is lost"));
  const auto repeated = violations_with(planted_bug::repeats_a_message);
  CHECK(repeated.contains("no coin is doubled"));
  CHECK(repeated.contains("once and in order"));
}

TEST_CASE("payments conserve all coins with many seeds", "[.][long][channels-long]") {
  const int seed = GENERATE(range(5, 105));
  check_history({.is_app = GENERATE(true, false), .seed = seed});
}

TEST_CASE("payments conserve all coins among 500 tenants", "[.][long][channels-long]") {
  check_history({.is_app = GENERATE(false, true), .seed = 3, .tenants = 500});
}

}  // namespace troupe::durable::coin_bank
