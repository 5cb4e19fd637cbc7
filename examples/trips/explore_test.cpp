// Each trip is booked or fully undone, whatever fails and whenever its signals arrive.
#include "agency.hpp"
#include "trips_trial.hpp"

int main() {  // NOLINT(bugprone-exception-escape): an exception fails the test
  // The checks need every run, so none may be deleted while another waits.
  troupe::app trips("trips", {.workflow_retention = std::chrono::days{365}});
  troupe::testing::explore("trips", with_agency(trips.workflows<booking>(), "unused"), try_trips,
                           {.seeds = 200});
}
