// A server whose tenants pay each other, in two forms with the same rules: the kind `purse`, and
// the app `purses` with a group for each tenant. See transfers_test.py.
//
// A tenant has a `life`, which the test chooses when it opens the purse. It differs from that of
// every earlier tenant of the name.
#include <cstdint>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <string>
#include <troupe/actor.hpp>
#include <troupe/processor.hpp>
#include <troupe/server.hpp>
#include <vector>

namespace purses {

// clang-format off
struct open  { int life = 0, amount = 0; TROUPE_FIELDS(open, life, amount) };
struct close { TROUPE_FIELDS(close) };
struct show  { TROUPE_FIELDS(show) };
// clang-format on

struct pay {
  std::string to;
  int life = 0;  ///< of the tenant that is meant
  int amount = 0;
  int id = 0;
  int copies = 1;  ///< any other number plants a fault
  TROUPE_FIELDS(pay, to, life, amount, id, copies)
};

struct credit {
  pay paid;
  int from_life = 0;
  int number = 0;  ///< rises with each credit of that life
  TROUPE_FIELDS(credit, paid, from_life, number)
};

struct books {
  int life = 0;
  bool is_open = false;
  int balance = 0;
  int sent = 0;
  int pending = 0;                     ///< credits that are neither confirmed nor refunded
  std::map<std::string, int> numbers;  ///< of the last credit, by its sender's life
  std::vector<int> disordered;         ///< the IDs of credits that came again, or after a later one
  std::vector<int> strays;             ///< of those that were meant for another life
  TROUPE_FIELDS(books, life, is_open, balance, sent, pending, numbers, disordered, strays)

  void start(const open& m) {
    if (life != 0) return;
    life = m.life;
    is_open = true;
    balance = m.amount;
  }
  bool can_pay(const pay& m) const { return m.amount <= balance; }
  credit debit(const pay& m) {
    balance -= m.amount;
    pending += m.copies;
    return {m, life, ++sent};
  }
  bool can_take() const { return is_open; }
  void take(const credit& m) {
    auto& last = numbers[std::to_string(m.from_life)];
    if (m.number <= last) disordered.push_back(m.paid.id);
    if (m.paid.life != life) strays.push_back(m.paid.id);
    last = m.number;
    balance += m.paid.amount;
  }
  void settle(int refund) {
    --pending;
    balance += refund;
  }
};

NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(open, life, amount)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(pay, to, life, amount, id, copies)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(credit, paid, from_life, number)
NLOHMANN_DEFINE_TYPE_NON_INTRUSIVE(books, life, is_open, balance, sent, pending, numbers,
                                   disordered, strays)

/// A command is JSON: [name, message].
class purse_processor : public troupe::processor {
 public:
  troupe::reply apply(const troupe::command& entry, troupe::state_batch& batch) override {
    auto mine = load(batch);
    const auto sent = json::parse(entry.data.view());
    const std::string name = sent.at(0);
    if (entry.is_returned) {
      if (name == "credit") mine.settle(sent.at(1).get<credit>().paid.amount);
    } else if (name == "paid" && !entry.sender.empty()) {
      mine.settle(0);
    } else if (name == "credit" && !entry.sender.empty() && mine.can_take()) {
      mine.take(sent.at(1));
      batch.send(entry.sender, R"(["paid"])");
    } else if (name == "pay" && mine.can_pay(sent.at(1))) {
      const pay m = sent.at(1);
      const auto message = json::array({"credit", mine.debit(m)}).dump();
      for (int i = 0; i < m.copies; ++i) batch.send("purse:" + m.to, message);
    } else if (name == "open") {
      mine.start(sent.at(1));
    } else if (name == "close") {
      mine.is_open = false;
    } else {
      return troupe::reply::refused("not now");
    }
    batch.put("books", json(mine).dump());
    return troupe::reply::ok();
  }

  troupe::reply query(std::string_view /*request*/, const troupe::state_view& view) const override {
    return troupe::reply::ok(json(load(view)).dump());
  }

 private:
  using json = nlohmann::json;

  static books load(const troupe::state_view& view) {
    const auto stored = view.get("books");
    return stored ? json::parse(*stored).get<books>() : books{};
  }
};

struct purse {
  books mine;
  std::map<troupe::request_id, int> amounts;
  TROUPE_FIELDS(purse, mine, amounts)
  TROUPE_SHARD_SEPARATOR("/")
  using api = troupe::list<open, close, pay, show>;
  using internal = troupe::list<credit, troupe::response_of<void>>;

  void on(troupe::context& /*c*/, open m) { mine.start(m); }
  void on(troupe::context& /*c*/, close /*m*/) { mine.is_open = false; }
  troupe::outcome<void> on(troupe::context& c, const pay& m) {
    if (!mine.can_pay(m)) return troupe::reject("not now");
    const auto message = mine.debit(m);
    for (int i = 0; i < m.copies; ++i) amounts[c.request<purse>(m.to + "/p", message)] = m.amount;
    return {};
  }
  troupe::outcome<void> on(troupe::context& /*c*/, const credit& m) {
    if (!mine.can_take()) return troupe::reject("not now");
    mine.take(m);
    return {};
  }
  void on(troupe::context& /*c*/, const troupe::response_of<void>& response) {
    mine.settle(response ? 0 : amounts.at(response.id));
    amounts.erase(response.id);
  }
  books on(const troupe::context& /*c*/, show /*m*/) const { return mine; }
};

}  // namespace purses

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape)
  troupe::server server(troupe::without_nacos);
  server.add_kind(
      "purse", [](const std::string&) { return std::make_shared<purses::purse_processor>(); },
      troupe::text_form{});
  server.add(troupe::app("purses").actors<purses::purse>().shard_per_tenant());
  return server.run(argc, argv);
}
