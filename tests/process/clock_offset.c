// clock_offset: preloaded into a node, moves its time of day by $CLOCK_OFFSET_S seconds, and by the
// 64-bit number of seconds in $CLOCK_OFFSET_FILE, which may change while the node runs.
#include <fcntl.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

static const volatile int64_t* changing_s;

__attribute__((constructor)) static void map_offset(void) {
  const char* path = getenv("CLOCK_OFFSET_FILE");
  if (!path) return;
  const int file = open(path, O_RDONLY | O_CLOEXEC);
  changing_s = mmap(NULL, sizeof *changing_s, PROT_READ, MAP_SHARED, file, 0);
  if (changing_s == MAP_FAILED) abort();
  close(file);
}

int clock_gettime(clockid_t which, struct timespec* now) {
  const int failed = (int)syscall(SYS_clock_gettime, which, now);
  if (failed || which != CLOCK_REALTIME) return failed;
  const char* offset = getenv("CLOCK_OFFSET_S");
  if (offset) now->tv_sec += strtol(offset, NULL, 10);
  if (changing_s) now->tv_sec += *changing_s;
  return 0;
}
