// workflow_patterns: examples of child, restart and shielded; see docs/concepts/workflows.md.
#pragma once

#include <chrono>
#include <string>
#include <troupe/workflow.hpp>
#include <vector>

namespace workflow_patterns {

// clang-format off
struct goods  { std::string item;               TROUPE_FIELDS(goods, item) };
struct basket { std::vector<std::string> items; TROUPE_FIELDS(basket, items) };
struct ship   { std::string item; TROUPE_FIELDS(ship, item) using result = std::string; };
struct recall { std::string item; TROUPE_FIELDS(recall, item) };
// clang-format on

struct parcel {
  TROUPE_FIELDS(parcel)

  static std::string run(troupe::workflow& w, const goods& input) {
    auto tracking = w.effect(ship{input.item}).undo(recall{input.item}).get();
    w.sleep(std::chrono::days{2}).get();  // in transit
    return tracking;
  }
};

struct order {
  TROUPE_FIELDS(order)

  static std::vector<std::string> run(troupe::workflow& w, const basket& input) {
    std::vector<troupe::step<std::string>> children;
    for (const auto& item : input.items) {
      const auto key = w.key() + "-" + std::to_string(children.size());
      children.push_back(w.child<parcel>(key, goods{item}));
    }
    std::vector<std::string> tracking;
    tracking.reserve(children.size());
    for (const auto& child : children) tracking.push_back(child.get());
    return tracking;
  }
};

// clang-format off
struct plan { int month = 0; TROUPE_FIELDS(plan, month) };
struct bill { int month = 0; TROUPE_FIELDS(bill, month) };
// clang-format on

struct subscription {
  TROUPE_FIELDS(subscription)

  static void run(troupe::workflow& w, const plan& input) {
    int month = input.month;
    while (true) {
      w.effect(bill{month}).get();
      w.sleep(std::chrono::days{30}).get();
      ++month;
      if (month % 12 == 0 || w.should_restart()) w.restart(plan{month});
    }
  }
};

// clang-format off
struct wire { std::string payer, payee; int cents = 0; TROUPE_FIELDS(wire, payer, payee, cents) };
struct post { std::string account; int cents = 0;      TROUPE_FIELDS(post, account, cents) };
// clang-format on

struct transfer {
  TROUPE_FIELDS(transfer)

  static std::string run(troupe::workflow& w, const wire& input) {
    w.sleep(std::chrono::hours{1}).get();  // The payer can still cancel.
    w.shielded([&] {
      w.effect(post{input.payer, -input.cents}).undo(post{input.payer, input.cents}).get();
      w.sleep(std::chrono::days{1}).get();  // clearing
      w.effect(post{input.payee, input.cents}).get();
    });
    return "transferred";
  }
};

// The caller adds the effect handlers.
inline troupe::app app() {
  return troupe::app("patterns").workflows<parcel, order, subscription, transfer>();
}

}  // namespace workflow_patterns
