// relay DELAYS PORT...: listens on each port of each link of delays.h, and passes the bytes to that
// port of 127.0.0.1 after the link's delay. Prints a line when it listens, and exits when its input
// ends. Unlike netem, it needs no kernel module.
#define _GNU_SOURCE
#include <err.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>

#include "delays.h"

// A direction that holds `chunks_max` chunks stops reading.
enum { chunks_max = 1024, chunk_bytes_max = 1 << 16 };

struct route {
  int link, port, from, to;
};

struct chunk {
  long long due_us;
  size_t size;
  char* bytes;
};

static const volatile int* delays;
static const int enabled = 1;

static void* copy_of(const void* bytes, size_t size) {
  void* const copy = malloc(size);
  if (copy == NULL) err(1, "malloc");
  return memcpy(copy, bytes, size);
}

static pthread_t start(void* (*run)(void*), struct route* route) {
  pthread_t thread;
  if (pthread_create(&thread, NULL, run, route) != 0) errx(1, "cannot start a thread");
  return thread;
}

static struct sockaddr_in address_of(int link, int port) {
  return (struct sockaddr_in){
      .sin_family = AF_INET, .sin_port = htons(port), .sin_addr = {htonl(INADDR_LOOPBACK + link)}};
}

// Keeps reading while chunks wait, so that the delays of pipelined messages overlap.
static void* forward(void* argument) {
  const struct route* const route = argument;
  struct chunk held[chunks_max];
  char buffer[chunk_bytes_max];
  setsockopt(route->to, IPPROTO_TCP, TCP_NODELAY, &enabled, sizeof enabled);
  size_t received = 0, sent = 0;
  for (int source = route->from; source >= 0 || sent < received;) {
    const struct chunk* const next = sent < received ? &held[sent % chunks_max] : NULL;
    if (next != NULL && next->due_us <= now_us()) {
      if (send(route->to, next->bytes, next->size, MSG_NOSIGNAL) < 0) source = -1;
      free(next->bytes);
      ++sent;
      continue;
    }
    struct pollfd input = {.fd = received - sent < chunks_max ? source : -1, .events = POLLIN};
    const struct timespec left = time_until(next != NULL ? next->due_us : 0);
    if (ppoll(&input, 1, next != NULL ? &left : NULL, NULL) <= 0) continue;
    const ssize_t size = recv(source, buffer, sizeof buffer, 0);
    if (size <= 0) {
      source = -1;
      continue;
    }
    held[received++ % chunks_max] =
        (struct chunk){now_us() + delays[route->link], size, copy_of(buffer, size)};
  }
  shutdown(route->to, SHUT_WR);
  return NULL;
}

static void* serve(void* argument) {
  struct route* const route = argument;
  const struct sockaddr_in server = address_of(0, route->port);
  route->to = socket(AF_INET, SOCK_STREAM, 0);
  if (connect(route->to, &server, sizeof server) == 0) {
    struct route back = {.link = route->link, .from = route->to, .to = route->from};
    const pthread_t responses = start(forward, &back);
    forward(route);
    pthread_join(responses, NULL);
  }
  close(route->from);
  close(route->to);
  free(route);
  return NULL;
}

static void* accept_all(void* argument) {
  struct route route = *(struct route*)argument;
  const int listener = route.from;
  while ((route.from = accept(listener, NULL, NULL)) >= 0) {
    pthread_detach(start(serve, copy_of(&route, sizeof route)));
  }
  err(1, "accept");
}

int main(int argc, char** argv) {
  if (argc < 3) errx(2, "usage: relay DELAYS PORT...");
  delays = map_delays(argv[1]);
  prctl(PR_SET_TIMERSLACK, 1);
  for (int i = 2; i < argc; ++i) {
    for (int link = 1; link <= link_count; ++link) {
      const struct route route = {link, atoi(argv[i]), socket(AF_INET, SOCK_STREAM, 0), -1};
      const struct sockaddr_in own = address_of(link, route.port);
      setsockopt(route.from, SOL_SOCKET, SO_REUSEADDR, &enabled, sizeof enabled);
      if (bind(route.from, &own, sizeof own) != 0 || listen(route.from, SOMAXCONN) != 0) {
        err(1, "port %d", route.port);
      }
      start(accept_all, copy_of(&route, sizeof route));
    }
  }
  puts("listening");
  fflush(stdout);
  getchar();
  return 0;
}
