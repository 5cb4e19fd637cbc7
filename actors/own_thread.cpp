#include "actors/own_thread.hpp"

#include <cstdio>
#include <cstdlib>

namespace troupe::actors {

thread_role& this_thread_role() {
  static thread_local thread_role role;
  return role;
}

void abort_destruction(const char* what) {
  // Not the log: a client may have none.
  static_cast<void>(std::fprintf(stderr,
                                 "troupe: a %s was destroyed on one of its own threads, which it "
                                 "must join. Destroy it on a thread of your program\n",
                                 what));
  std::abort();
}

}  // namespace troupe::actors
