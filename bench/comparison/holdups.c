// holdups: preloaded into a node, times what a thread does between two calls of epoll_wait.
// Appends "END RUNNING BLOCKED" in nanoseconds to the file $HOLDUPS for each such round that took
// over 2 ms, not counting the time in which the thread was ready and had no core.
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

struct times {
  long long wall, running, ready;
};

static int output = -1;
static _Thread_local int schedstat = -1;
static _Thread_local struct times began;

__attribute__((constructor)) static void open_output(void) {
  output = open(getenv("HOLDUPS"), O_WRONLY | O_CREAT | O_APPEND | O_CLOEXEC, 0600);
  if (output < 0) abort();
}

static long long clock_ns(clockid_t which) {
  struct timespec t;
  clock_gettime(which, &t);
  return t.tv_sec * 1000000000LL + t.tv_nsec;
}

static long long ready_ns(void) {
  if (schedstat < 0) schedstat = open("/proc/thread-self/schedstat", O_RDONLY | O_CLOEXEC);
  char text[80] = {0};
  long long ready = 0;
  if (pread(schedstat, text, sizeof text - 1, 0) <= 0 || sscanf(text, "%*s %lld", &ready) != 1) {
    abort();
  }
  return ready;
}

// Read again if the thread lost its core in between: the three have to be of one moment.
static struct times now(void) {
  struct times t;
  do {
    t.ready = ready_ns();
    t.running = clock_ns(CLOCK_THREAD_CPUTIME_ID);
    t.wall = clock_ns(CLOCK_MONOTONIC);
  } while (t.ready != ready_ns());
  return t;
}

int epoll_wait(int epoll, struct epoll_event* events, int count, int timeout) {
  const long long noted_ns = 2000000;
  if (began.wall != 0 && clock_ns(CLOCK_MONOTONIC) - began.wall > noted_ns) {
    const struct times end = now();
    const long long own = end.wall - began.wall - (end.ready - began.ready);
    const long long running = end.running - began.running;
    if (own > noted_ns) dprintf(output, "%lld %lld %lld\n", end.wall, running, own - running);
  }
  const int found = epoll_pwait(epoll, events, count, timeout, NULL);
  began = now();
  return found;
}
