// preload: slows the syncs of a process, and sends its connections through the relay. That includes
// those to addresses that it learns later. $CLOUD_DELAYS and $CLOUD_LINK are as in delays.h.
#define _GNU_SOURCE
#include <netinet/in.h>
#include <sys/syscall.h>

#include "delays.h"

static const volatile int* delays;
static int own_link;

__attribute__((constructor)) static void begin(void) {
  delays = map_delays(getenv("CLOUD_DELAYS"));
  own_link = atoi(getenv("CLOUD_LINK"));
}

static int slow_sync(long call, int file) {
  const long long due_us = now_us() + delays[sync_delay];
  if (syscall(call, file) != 0) return -1;
  while (now_us() < due_us) {
    const struct timespec left = time_until(due_us);
    nanosleep(&left, NULL);
  }
  return 0;
}

int fsync(int file) {
  return slow_sync(SYS_fsync, file);
}

int fdatasync(int file) {
  return slow_sync(SYS_fdatasync, file);
}

int connect(int socket, const struct sockaddr* to, socklen_t size) {
  if (to->sa_family != AF_INET) return (int)syscall(SYS_connect, socket, to, size);
  struct sockaddr_in address = *(const struct sockaddr_in*)to;
  if (address.sin_addr.s_addr == htonl(INADDR_LOOPBACK)) {
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK + own_link);
  }
  return (int)syscall(SYS_connect, socket, &address, sizeof address);
}
