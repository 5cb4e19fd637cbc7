// Version 2 of examples/trips, for trips_test.py: its new runs also reserve a car.
#include <cstdlib>
#include <troupe/server.hpp>

#include "examples/trips/agency.hpp"

namespace v2 {

struct booking {
  TROUPE_FIELDS(booking)
  using signals = troupe::list<approve>;

  static std::string run(troupe::workflow& w, const trip& t) {
    if (w.version() >= 2) w.effect(reserve{"car", w.key()}).undo(release{"car", w.key()}).get();
    return ::booking::run(w, t);
  }
};

}  // namespace v2

int main(int argc, char** argv) {
  const char* const url = std::getenv("AGENCY_URL");
  if (url == nullptr) return 2;
  troupe::app trips("trips", {.version = 2});
  return troupe::server{troupe::without_nacos}
      .add(with_agency(trips.workflows<v2::booking>(), url))
      .run(argc, argv);
}
