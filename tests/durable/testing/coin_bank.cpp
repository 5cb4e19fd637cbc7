#include "tests/durable/testing/coin_bank.hpp"

#include <utility>

namespace troupe::durable::coin_bank {
namespace {

/// An actor's handlers can reach nothing but globals.
audit* reported = nullptr;  // NOLINT(cppcoreguidelines-avoid-non-const-global-variables)

constexpr int planted_every = 10;
constexpr int rejected_every = 7;

void report(const std::string& rule, const std::string& example) {
  reported->violations.try_emplace(rule, example);
}

std::string describe(const payment& paid) {
  return "payment " + std::to_string(paid.id) + " from " + paid.from + " to " + paid.to;
}

/// The rules of both forms.
struct teller {
  purse& own;
  std::string name;
  /// Returns the key under which its response will come. One without an ID gets none.
  std::function<std::string(const payment&)> post;

  bool follow(const instruction& order) {
    if (order.what == "open") return open(order);
    if (own.life == 0) return false;
    if (order.what == "greet") return pay(order, 0);
    if (order.what == "retire") {
      own.is_retired = true;
      for (const int coin : std::exchange(own.coins, {})) keep(coin);
      return true;
    }
    if (own.coins.empty()) return false;
    const int coin = own.coins.front();
    own.coins.erase(own.coins.begin());
    return pay(order, coin);
  }

  /// False if it rejects the payment.
  bool receive(const payment& paid) {
    if (paid.sequence <= std::exchange(own.received[paid.from], paid.sequence)) {
      report("once and in order", describe(paid));
    }
    own.life == 0 ? own.early.push_back(paid.id) : check_life(paid.id);
    if (name != treasury && paid.id % rejected_every == 0) return false;
    if (!is_planted(planted_bug::loses_a_message, paid)) keep(paid.coin);
    return true;
  }

  void settle(const std::string& key, error_code code) {
    const auto found = own.unanswered.extract(key);
    if (!found) return report("one response, to the same tenant", key + " in " + name);
    const auto& paid = found.mapped();
    ++reported->outcomes[code == error_code::ok        ? "received"
                         : code == error_code::refused ? "rejected"
                                                       : "no receiver"];
    const bool is_rejected = paid.to != treasury && paid.id % rejected_every == 0;
    const bool may_be_absent = !reported->permanent.contains(paid.to);
    if (code != (is_rejected ? error_code::refused : error_code::ok) &&
        !(code == error_code::unknown_group && may_be_absent)) {
      report("returned for a reason",
             describe(paid) + ": " + "code " + std::to_string(static_cast<int>(code)));
    }
    if (code != error_code::ok) keep(paid.coin);
  }

  bool open(const instruction& order) {
    if (own.life != 0) return true;
    own.life = order.number;
    for (const int coin : order.coins) keep(coin);
    for (const int id : std::exchange(own.early, {})) check_life(id);
    return true;
  }

  payment next_payment(int id, int coin, const std::string& to) {
    return {id, coin, name + '#' + std::to_string(own.life), to, ++own.sent};
  }

  bool pay(const instruction& order, int coin) {
    const auto paid = next_payment(order.number, coin, order.to);
    reported->receiver_lives.try_emplace(paid.id, reported->lives[paid.to]);
    if (is_planted(planted_bug::repeats_a_message, paid)) post(paid);
    own.unanswered[post(paid)] = paid;
    return true;
  }

  void keep(int coin) {
    if (coin == 0) return;
    if (!own.is_retired) return own.coins.push_back(coin);
    post(next_payment(0, coin, treasury));
  }

  void check_life(int id) const {
    if (id == 0 || own.life <= reported->receiver_lives.at(id)) return;
    report("no later tenant", "payment " + std::to_string(id) + " has reached " + name + '#' +
                                  std::to_string(own.life));
  }

  static bool is_planted(planted_bug bug, const payment& paid) {
    return reported->bug == bug && paid.id % planted_every == 1;
  }
};

// ---- as a processor: the tenants are a kind, and the treasury is a fixed group ------------------

std::string processor_group_of(const std::string& tenant) {
  return tenant == treasury ? tenant : "bank:" + tenant;
}

/// A message is 'p' and a payment, or 'r' and the ID of one that was received.
class purse_processor final : public processor {
 public:
  explicit purse_processor(std::string name) : name_(std::move(name)) {}

  [[nodiscard]] std::string group() const override { return name_; }
  reply apply(const command& entry, state_batch& batch) override {
    auto own = decode_or_fail<purse>("the purse", query({}, batch).data);
    teller clerk{own, name_, [&batch](const payment& paid) {
                   batch.send(processor_group_of(paid.to), 'p' + encode_value(paid));
                   return std::to_string(paid.id);
                 }};
    const bool is_accepted =
        entry.sender.empty()
            ? clerk.follow(decode_or_fail<instruction>("the command", entry.data.view()))
            : take_message(clerk, entry, batch);
    batch.put("purse", encode_value(own));
    return is_accepted ? reply::ok() : reply::refused("rejected");
  }
  [[nodiscard]] reply query(std::string_view /*request*/, const state_view& view) const override {
    const auto stored = view.get("purse");
    return reply::ok(stored ? *stored : encode_value(purse{}));
  }

 private:
  static bool take_message(teller& clerk, const command& entry, state_batch& batch) {
    const auto body = entry.data.view().substr(1);
    if (entry.data.view().front() == 'r') {
      if (!entry.is_returned) clerk.settle(std::string(body), error_code::ok);
      return true;
    }
    const auto paid = decode_or_fail<payment>("the message", body);
    if (entry.is_returned) {
      clerk.settle(std::to_string(paid.id), entry.return_code);
      return true;
    }
    if (!clerk.receive(paid)) return false;
    if (paid.id != 0) batch.send(entry.sender, 'r' + std::to_string(paid.id));
    return true;
  }

  std::string name_;
};

// ---- as an app ---------------------------------------------------------------------------------

// clang-format off
struct show_purse { TROUPE_FIELDS(show_purse) };
struct receipt    { TROUPE_FIELDS(receipt) };
// clang-format on

struct account {
  purse own;
  TROUPE_FIELDS(account, own)
  TROUPE_SHARD_SEPARATOR("/")
  using api = list<instruction, show_purse>;
  using internal = list<payment, response_of<receipt>>;

  outcome<bool> on(context& c, const instruction& order) {
    if (!teller_in(c).follow(order)) return reject("rejected");
    return true;
  }
  outcome<receipt> on(context& c, const payment& paid) {
    if (!teller_in(c).receive(paid)) return reject("rejected");
    return receipt{};
  }
  void on(context& c, const response_of<receipt>& r) {
    teller_in(c).settle(std::to_string(r.id), r ? error_code::ok : r.error().code);
  }
  purse on(const context& /*c*/, show_purse /*m*/) const { return own; }

  teller teller_in(context& c) {
    return {own, std::string(c.tenant()), [&c](const payment& paid) {
              if (paid.id != 0) return std::to_string(c.request<account>(paid.to + "/main", paid));
              c.send<account>(paid.to + "/main", paid);
              return std::string();
            }};
  }
};

}  // namespace

bank::bank(bool is_app, const testing::simulation_options& options, audit& findings)
    : is_app_(is_app) {
  reported = &findings;
  if (is_app) {
    cluster_ = std::make_unique<testing::simulation>(
        app("bank").actors<account>().shard_per_tenant(), options);
    return;
  }
  cluster_ = std::make_unique<testing::simulation>(options);
  cluster_->add([] { return std::make_shared<purse_processor>(treasury); });
  cluster_->add(kind_definition{"bank", [](const group_context& made) {
                                  return std::make_shared<purse_processor>(
                                      made.name.substr(made.name.find(':') + 1));
                                }});
}

std::string bank::group_of(const std::string& tenant) const {
  return is_app_ ? "bank:" + tenant : processor_group_of(tenant);
}

void bank::instruct(const std::string& tenant, const instruction& sent,
                    const std::function<void(bool)>& done) const {
  const auto finish = [done](const auto& replied) { done(replied.has_value()); };
  if (is_app_) return cluster_->ref<account>(tenant + "/main").call(sent, {}, finish);
  cluster_->group(group_of(tenant)).propose(shared_bytes(encode_value(sent)), {}, finish);
}

void bank::read(const std::string& tenant,
                const std::function<void(std::optional<purse>)>& done) const {
  if (is_app_) {
    return cluster_->ref<account>(tenant + "/main")
        .call(show_purse{}, {},
              [done](outcome<purse> r) { done(r ? std::optional(*std::move(r)) : std::nullopt); });
  }
  cluster_->group(group_of(tenant)).query({}, {}, [done](const result& r) {
    done(r ? std::optional(decode_or_fail<purse>("the purse", r->data.view())) : std::nullopt);
  });
}

}  // namespace troupe::durable::coin_bank
