// booking: reserves a flight and a hotel, has an expensive trip approved, and pays or undoes it.
#pragma once

#include <troupe/workflow.hpp>

using namespace std::chrono_literals;

// clang-format off
struct trip    { std::string guest; int cents = 0; TROUPE_FIELDS(trip, guest, cents) };
struct approve { bool ok = false;                  TROUPE_FIELDS(approve, ok) };
struct reserve { std::string what, trip;           TROUPE_FIELDS(reserve, what, trip) };
struct charge  { std::string trip; int cents = 0;  TROUPE_FIELDS(charge, trip, cents) };
struct release { std::string what, trip;           TROUPE_FIELDS(release, what, trip) };
// clang-format on

struct booking {
  TROUPE_FIELDS(booking)
  using signals = troupe::list<approve>;

  static std::string run(troupe::workflow& w, const trip& t) {
    for (const char* what : {"flight", "hotel"}) {
      w.effect(reserve{what, w.key()}).undo(release{what, w.key()}).get();
    }
    if (t.cents > 100'000) {
      const auto answer = w.signal<approve>().get_for(48h);
      if (!answer || !answer->ok) throw troupe::step_failed("not approved");
    }
    w.effect(charge{w.key(), t.cents}).undo(release{"payment", w.key()}).get();
    return "booked";
  }
};
