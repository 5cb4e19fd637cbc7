// shop: orders that reserve stock, expire unless they are paid in 15 minutes, and send a receipt.
#pragma once

#include <cstdio>
#include <troupe/actor.hpp>

using namespace std::chrono_literals;

// clang-format off
struct restock { int count = 0;                   TROUPE_FIELDS(restock, count) };
struct reserve { int count = 0;                   TROUPE_FIELDS(reserve, count) };
struct held    { bool ok = false;                 TROUPE_FIELDS(held, ok) };
struct place   { std::string item; int count = 0; TROUPE_FIELDS(place, item, count) };
struct status  { std::string phase;               TROUPE_FIELDS(status, phase) };
struct receipt { std::string order;               TROUPE_FIELDS(receipt, order) };
struct pay     { TROUPE_FIELDS(pay) };
struct expire  { TROUPE_FIELDS(expire) };
struct show    { TROUPE_FIELDS(show) };
// clang-format on

struct stock {
  int free = 0;
  TROUPE_FIELDS(stock, free)
  using api = troupe::list<restock, show>;  // clients may call these
  using internal = troupe::list<reserve>;   // only actors, timers and effects

  void on(troupe::context&, restock m) { free += m.count; }
  held on(troupe::context&, reserve m) {
    if (m.count > free) return {false};
    free -= m.count;
    return {true};
  }
  int on(const troupe::context&, show) const { return free; }  // const: a query
};

struct order {
  std::string phase, item;
  int count = 0;
  TROUPE_FIELDS(order, phase, item, count)
  using api = troupe::list<place, pay, show>;
  using internal = troupe::list<troupe::response_of<held>, expire>;
  using event = status;

  troupe::outcome<status> on(troupe::context& c, const place& m) {
    if (!phase.empty() || m.count < 1) return troupe::reject("invalid order");
    item = m.item;
    count = m.count;
    c.request<stock>(item, reserve{count});  // exactly one response arrives: a value or an error
    return enter(c, "pending");
  }
  void on(troupe::context& c, const troupe::response_of<held>& r) {
    const bool ok = r && r->ok;
    if (ok) c.set_timer("payment", 15min, expire{});
    enter(c, ok ? "reserved" : "rejected");
  }
  troupe::outcome<status> on(troupe::context& c, pay) {
    if (phase != "reserved") return troupe::reject("not reserved");
    c.cancel_timer("payment");
    c.effect(receipt{c.key()});
    return enter(c, "paid");
  }
  void on(troupe::context& c, expire) {
    c.send<stock>(item, restock{count});  // one way
    enter(c, "expired");
  }
  status on(const troupe::context&, show) const { return {phase}; }

  status enter(troupe::context& c, const char* next) {
    c.publish(status{phase = next});
    return {phase};
  }
};

inline troupe::app shop() {
  return troupe::app("shop").actors<order, stock>().effect<receipt>(
      [](const receipt& r, const troupe::attempt& a) {  // may repeat, with the same key
        dprintf(1, "receipt %s %s\n", r.order.c_str(), a.key.c_str());
      });
}
