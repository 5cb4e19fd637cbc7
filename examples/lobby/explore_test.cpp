// No room is overfull and no seat stays taken, whatever fails and however calls overlap.
#include "lobby_trial.hpp"

int main() {  // NOLINT(bugprone-exception-escape): an exception fails the test
  auto options = lobby_options;
  options.seeds = 200;
  troupe::testing::explore("lobby", lobby(), try_lobby<room>, options);
}
