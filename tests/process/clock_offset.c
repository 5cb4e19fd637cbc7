// clock_offset: preloaded into a node, moves its time of day by $CLOCK_OFFSET_S seconds.
#include <stdlib.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

int clock_gettime(clockid_t which, struct timespec* now) {
  const int failed = (int)syscall(SYS_clock_gettime, which, now);
  const char* offset = getenv("CLOCK_OFFSET_S");
  if (!failed && which == CLOCK_REALTIME && offset) now->tv_sec += strtol(offset, NULL, 10);
  return failed;
}
