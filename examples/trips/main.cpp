// The trip booking as a server. AGENCY_URL names the agency; --help lists the other settings.
#include <cstdlib>
#include <troupe/server.hpp>

#include "agency.hpp"

int main(int argc, char** argv) {
  const char* const url = std::getenv("AGENCY_URL");
  const auto trips = with_agency(troupe::app("trips").workflows<booking>(),
                                 url != nullptr ? url : "http://127.0.0.1:8200");
  return troupe::server{troupe::without_nacos}.add(trips).run(argc, argv);
}
