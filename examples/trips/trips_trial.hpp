// trips_trial: what the explorer may do to the booking, and what must be true afterwards.
#pragma once

#include <map>
#include <set>
#include <troupe/explore.hpp>

#include "booking.hpp"

inline void try_trips(troupe::testing::trial& t) {
  // A model of the agency. Like the real one, it ignores a key that it has seen.
  std::set<std::string> seen;
  std::map<std::string, std::string> held;  // the trip of each reservation
  std::map<std::string, int> charges;       // how often each trip was charged
  t.stub<reserve>([&](const reserve& r, const troupe::attempt& a) {
    if (seen.insert(a.key).second) held[a.key] = r.trip;
    return a.key;
  });
  t.stub<release>([&](const release& r, const troupe::attempt&) { held.erase(r.booking); });
  t.stub<charge>([&](const charge& c, const troupe::attempt& a) {
    if (seen.insert(a.key).second) ++charges[c.trip];
  });
  t.may_fail<reserve>();
  t.may_fail<charge>();

  const std::vector<std::string> keys{"t-1", "t-2"};
  t.may_call<booking>(keys, [&] { return trip{"ann", t.pick({500, 250'000})}; });
  t.may_call<booking>(keys, [&] { return approve{t.pick({true, false})}; });
  t.may_call<booking>(keys, troupe::workflow::cancel{});

  t.run();

  std::map<std::string, int> reservations;
  for (const auto& [id, key] : held) ++reservations[key];
  for (const auto& key : keys) {
    const bool is_booked = t.call<booking>(key, troupe::workflow::status{})->result == "booked";
    t.check("reserved only if booked", reservations[key] == (is_booked ? 2 : 0), key);
    t.check("charged once if booked", charges[key] == (is_booked ? 1 : 0), key);
  }
}
