// A server with the app `bank`, whose shard count is the environment variable BANK_SHARDS (default
// 4; 0 leaves the app out). BANK_SHARDS_MAX allows other counts.
// Over HTTP: POST /actors/v1/bank/account/KEY/{deposit,transfer,balance,audit}.
//
// `sharded_bank load ADDRESSES ACCOUNTS CALLERS` is a native client. Each caller moves money
// between the accounts a0, a1, ... until standard input ends. It prints "running" after the first
// transfer, then each failed call, and at last the number of transfers.
#include <atomic>
#include <cstdlib>
#include <iostream>
#include <limits>
#include <map>
#include <mutex>
#include <sstream>
#include <thread>
#include <troupe/actor.hpp>
#include <troupe/client.hpp>
#include <troupe/server.hpp>
#include <vector>

namespace {

using cents = std::int64_t;

// clang-format off
struct deposit  { cents amount = 0;                 TROUPE_FIELDS(deposit, amount) };
struct transfer { std::string to; cents amount = 0; TROUPE_FIELDS(transfer, to, amount) };
struct balance  {                                   TROUPE_FIELDS(balance) };
struct audit    {                                   TROUPE_FIELDS(audit) };
// clang-format on

struct credit {
  std::string from;
  std::int64_t number = 0;  ///< counts the transfers between these two accounts
  cents amount = 0;
  TROUPE_FIELDS(credit, from, number, amount)
};

struct statement {
  cents balance = 0;
  std::int64_t sent = 0;
  std::int64_t received = 0;
  std::int64_t out_of_order = 0;  ///< credits that were repeated, early, or followed a lost one
  TROUPE_FIELDS(statement, balance, sent, received, out_of_order)
};

/// May be overdrawn, so that a transfer is never rejected.
struct account {
  statement totals;
  std::map<std::string, std::int64_t> last_sent;
  std::map<std::string, std::int64_t> last_received;
  TROUPE_FIELDS(account, totals, last_sent, last_received)
  using api = troupe::list<deposit, transfer, balance, audit>;
  using internal = troupe::list<credit>;
  using event = credit;

  cents on(troupe::context&, deposit m) { return totals.balance += m.amount; }
  cents on(troupe::context& c, const transfer& m) {
    c.send<account>(m.to, credit{c.key(), ++last_sent[m.to], m.amount});
    ++totals.sent;
    return totals.balance -= m.amount;
  }
  void on(troupe::context& c, const credit& m) {
    if (std::exchange(last_received[m.from], m.number) != m.number - 1) ++totals.out_of_order;
    ++totals.received;
    totals.balance += m.amount;
    c.publish(m);
  }
  cents on(const troupe::context&, balance) const { return totals.balance; }
  statement on(const troupe::context&, audit) const { return totals; }
};

int run_load(const char* addresses, int accounts, int callers) {
  troupe::client_options options;
  std::istringstream list(addresses);
  for (std::string one; std::getline(list, one, ',');) options.endpoints.push_back(one);
  options.threads = 1;
  const auto client = troupe::client::connect(options);
  if (!client) return 1;
  std::atomic<bool> is_over = false;
  std::mutex printing;
  std::int64_t transfers = 0;
  const auto call_until_over = [&](int caller) {
    const auto key = [accounts](int n) { return "a" + std::to_string(n % accounts); };
    for (int turn = caller; !is_over; turn += callers) {
      const troupe::ref<account> from(**client, "bank", key(turn));
      const transfer moved{key(turn + 1 + turn / accounts), 1 + turn % 7};
      const auto r = from.call(moved, {.timeout = std::chrono::minutes{1}}).get();
      const std::lock_guard lock(printing);
      if (!r) std::cout << name_of(r.error().code) << ": " << r.error().message << '\n';
      if (r && ++transfers == 1) std::cout << "running\n" << std::flush;
      // Leaves most of a small machine to the servers.
      std::this_thread::sleep_for(std::chrono::milliseconds{5});
    }
  };
  std::vector<std::thread> threads;
  threads.reserve(static_cast<std::size_t>(callers));
  for (int i = 0; i < callers; ++i) threads.emplace_back(call_until_over, i);
  std::cin.tie(nullptr);
  std::cin.ignore(std::numeric_limits<std::streamsize>::max());
  is_over = true;
  for (auto& thread : threads) thread.join();
  std::cout << transfers << '\n';
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc == 5 && std::string(argv[1]) == "load") {
    return run_load(argv[2], std::stoi(argv[3]), std::stoi(argv[4]));
  }
  const char* const shards = std::getenv("BANK_SHARDS");
  const int count = shards == nullptr ? 4 : std::stoi(shards);
  if (count == 0) return troupe::server{troupe::without_nacos}.run(argc, argv);
  auto bank = troupe::app("bank").actors<account>().shards(count);
  if (const char* const most = std::getenv("BANK_SHARDS_MAX")) bank.shards_max(std::stoi(most));
  return troupe::server{troupe::without_nacos}.add(bank).run(argc, argv);
}
