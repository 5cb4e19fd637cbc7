// bank: accounts and transfers between them. A transfer needs no transaction: the debit and the
// message that credits the other account commit together, and the message is handled exactly once.
// The money is briefly in neither account, but it is never lost or doubled.
#pragma once

#include <cstdint>
#include <string>
#include <troupe/actor.hpp>

namespace bank {

using cents = std::int64_t;

// clang-format off
struct deposit  { cents amount = 0;                 TROUPE_FIELDS(deposit, amount) };
struct transfer { std::string to; cents amount = 0; TROUPE_FIELDS(transfer, to, amount) };
struct credit   { cents amount = 0;                 TROUPE_FIELDS(credit, amount) };
struct show     { TROUPE_FIELDS(show) };
// clang-format on

struct account {
  static constexpr cents amount_max = 1'000'000'000;

  cents balance = 0;
  TROUPE_FIELDS(account, balance)
  using api = troupe::list<deposit, transfer, show>;
  using internal = troupe::list<credit>;

  troupe::outcome<cents> on(troupe::context&, deposit m) {
    if (m.amount < 1 || m.amount > amount_max) return troupe::reject("invalid amount");
    return balance += m.amount;
  }
  troupe::outcome<cents> on(troupe::context& c, const transfer& m) {
    if (m.amount < 1 || m.amount > amount_max) return troupe::reject("invalid amount");
    if (m.amount > balance) return troupe::reject("insufficient funds");
    c.send<account>(m.to, credit{m.amount});
    return balance -= m.amount;
  }
  // Never rejects: the money has already left the other account.
  void on(troupe::context&, credit m) { balance += m.amount; }
  cents on(const troupe::context&, show) const { return balance; }
};

inline troupe::app app() {
  return troupe::app("bank").actors<account>();
}

}  // namespace bank
