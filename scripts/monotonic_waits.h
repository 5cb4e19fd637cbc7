// monotonic_waits: included before each source of CAF in the portable build. Independent of Troupe.
//
// glibc 2.28 has no pthread_cond_clockwait(), so libstdc++ would wait on the wall clock. Setting
// that clock back would then delay CAF's timers, and with them Raft's heartbeats. This uses the
// function whenever the running system has it, which is from glibc 2.30 on.
#pragma once

#include <pthread.h>
#include <time.h>

extern "C" int pthread_cond_clockwait(pthread_cond_t*, pthread_mutex_t*, clockid_t, const timespec*)
    __attribute__((weak));

inline int wait_on_clock(pthread_cond_t* condition, pthread_mutex_t* mutex, clockid_t clock,
                         const timespec* deadline) {
  if (pthread_cond_clockwait != nullptr) {
    return pthread_cond_clockwait(condition, mutex, clock, deadline);
  }
  constexpr long second_ns = 1000000000;
  timespec now{};
  timespec wall{};
  clock_gettime(clock, &now);
  clock_gettime(CLOCK_REALTIME, &wall);
  // Borrows a second, so that the sum is not negative.
  const long sum_ns = second_ns + wall.tv_nsec + deadline->tv_nsec - now.tv_nsec;
  wall.tv_sec += deadline->tv_sec - now.tv_sec - 1 + sum_ns / second_ns;
  wall.tv_nsec = sum_ns % second_ns;
  return pthread_cond_timedwait(condition, mutex, &wall);
}

#define pthread_cond_clockwait wait_on_clock
#define _GLIBCXX_USE_PTHREAD_COND_CLOCKWAIT 1
