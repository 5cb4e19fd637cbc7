// app: a small shop, with a durable actor and a workflow. Independent of the server that runs it.
#pragma once

#include <cstdint>
#include <string>
#include <troupe/actor.hpp>
#include <troupe/workflow.hpp>

using namespace std::chrono_literals;

// clang-format off
struct add       { int count = 0;       TROUPE_FIELDS(add, count) };
struct take      {                      TROUPE_FIELDS(take) };
struct available {                      TROUPE_FIELDS(available) };
struct purchase  { std::string item;    TROUPE_FIELDS(purchase, item) };
struct confirm   { std::string address; TROUPE_FIELDS(confirm, address) };
// clang-format on

/// Each key, such as "tea", has its own stored fields and handles one command at a time.
struct stock {
  std::int64_t free = 0;
  TROUPE_FIELDS(stock, free)
  using api = troupe::list<add, available>;
  using internal = troupe::list<take>;  // Workflows and actors can call it, but clients cannot.

  troupe::outcome<std::int64_t> on(troupe::context&, add m) {
    if (m.count < 1) return troupe::reject("count must be at least 1");
    return free += m.count;
  }
  troupe::outcome<void> on(troupe::context& c, take) {
    if (free == 0) return troupe::reject(c.key() + " is sold out");
    --free;
    return {};
  }
  std::int64_t on(const troupe::context&, available) const { return free; }  // const: a query
};

/// An effect: a request to the outside world.
struct ship {
  std::string item, address;
  TROUPE_FIELDS(ship, item, address)
  using result = std::string;
};

struct order {
  TROUPE_FIELDS(order)
  using signals = troupe::list<confirm>;

  /// After a wait this runs again with its steps' recorded results, so I/O belongs in an effect.
  static std::string run(troupe::workflow& w, const purchase& p) {
    w.call<stock>(p.item, take{}).undo<stock>(p.item, add{1}).get();
    const auto confirmed = w.signal<confirm>().get_for(24h);
    // Like a cancellation, this fails the run, and the undo step above then returns the item.
    if (!confirmed) throw troupe::step_failed("not confirmed");
    // Shipping has no undo step, so from here on it is too late to cancel.
    return w.shielded([&] { return w.effect(ship{p.item, confirmed->address}).get(); });
  }
};

inline troupe::app starter() {
  troupe::app app("starter");
  app.actors<stock>().workflows<order>();
  // This may repeat after a crash. Pass attempt.key to a real service, which can ignore repeats.
  app.effect<ship>([](const ship& s, const troupe::attempt& /*attempt*/) {
    return "shipped " + s.item + " to " + s.address;
  });
  return app;
}
