// trips_trial: what the explorer may do to the booking, and what must be true afterwards.
#pragma once

#include <map>
#include <set>
#include <troupe/explore.hpp>

#include "booking.hpp"

inline void try_trips(troupe::testing::trial& t) {
  // A model of the agency. Like the real one, it ignores a key that it has seen, and a release also
  // holds for a request that it has overtaken.
  using item = std::pair<std::string, std::string>;  // the trip, and what it is
  std::map<item, std::set<std::string>> booked;      // with the keys of the attempts
  std::set<item> released;
  t.stub<reserve>(
      [&](const reserve& r, const troupe::attempt& a) { booked[{r.trip, r.what}].insert(a.key); });
  t.stub<charge>([&](const charge& c, const troupe::attempt& a) {
    booked[{c.trip, "payment"}].insert(a.key);
  });
  t.stub<release>(
      [&](const release& r, const troupe::attempt&) { released.emplace(r.trip, r.what); });
  t.may_fail<reserve>();
  t.may_fail<charge>();

  const std::vector<std::string> keys{"t-1", "t-2"};
  t.may_call<booking>(keys, [&] { return trip{"ann", t.pick({500, 250'000})}; });
  t.may_call<booking>(keys, [&] { return approve{t.pick({true, false})}; });
  t.may_call<booking>(keys, troupe::workflow::cancel{});

  t.run();

  for (const auto& one : released) booked.erase(one);
  for (const auto& key : keys) {
    const bool is_booked = t.call<booking>(key, troupe::workflow::status{})->result == "booked";
    const auto is_right = [&](const char* what) {
      return booked[{key, what}].size() == (is_booked ? 1U : 0U);
    };
    t.check("reserved only if booked", is_right("flight") && is_right("hotel"), key);
    t.check("charged once if booked", is_right("payment"), key);
  }
}
