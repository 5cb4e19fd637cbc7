// booking: reserves a flight and a hotel, has an expensive trip approved, and pays or undoes it.
#pragma once

#include <troupe/workflow.hpp>

using namespace std::chrono_literals;

// clang-format off
struct trip    { std::string guest; int cents = 0; TROUPE_FIELDS(trip, guest, cents) };
struct approve { bool ok = false;                  TROUPE_FIELDS(approve, ok) };
struct reserve { std::string what, trip;           TROUPE_FIELDS(reserve, what, trip)
                 using result = std::string; };
struct release { std::string booking;              TROUPE_FIELDS(release, booking) };
struct charge  { std::string trip; int cents = 0;  TROUPE_FIELDS(charge, trip, cents) };
// clang-format on

struct booking {
  TROUPE_FIELDS(booking)
  using signals = troupe::list<approve>;

  static std::string run(troupe::workflow& w, const trip& t) {
    std::vector<std::string> made;
    try {
      for (const char* what : {"flight", "hotel"}) {
        made.push_back(w.effect(reserve{what, w.key()}).get());  // retried until it has a result
      }
      if (t.cents > 100'000) {
        const auto answer = w.signal<approve>().get_for(48h);
        if (!answer || !answer->ok) throw troupe::step_failed("not approved");
      }
      w.effect(charge{w.key(), t.cents}).get();
      return "booked";
    } catch (const troupe::step_failed&) {  // also after a cancellation
      for (const auto& b : made) w.effect(release{b}).get();
      return "undone";
    }
  }
};
