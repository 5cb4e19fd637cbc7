// delays: the file through which comparison/cloud.py changes the delays of running processes.
// It holds four integers, in microseconds: the shortest time of a sync, and the one-way delay of
// links 1 to 3. A connection over link N goes to the loopback address plus N.
#pragma once

#include <fcntl.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <time.h>
#include <unistd.h>

enum { sync_delay = 0, link_count = 3 };

static inline const volatile int* map_delays(const char* path) {
  const int file = open(path, O_RDONLY);
  void* const delays = mmap(NULL, (1 + link_count) * sizeof(int), PROT_READ, MAP_SHARED, file, 0);
  if (delays == MAP_FAILED) abort();
  close(file);
  return delays;
}

static inline long long now_us(void) {
  struct timespec now;
  clock_gettime(CLOCK_MONOTONIC, &now);
  return now.tv_sec * 1000000LL + now.tv_nsec / 1000;
}

static inline struct timespec time_until(long long due_us) {
  const long long left_us = due_us - now_us();
  if (left_us <= 0) return (struct timespec){0, 0};
  return (struct timespec){left_us / 1000000, left_us % 1000000 * 1000};
}
