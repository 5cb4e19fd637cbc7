// file_gate: preloaded into a node, pauses before each operation on a file below $GATE_FILES. While
// the socket $GATE_SOCKET listens, sends it "THREAD OPERATION CALLERS PATH" and waits until the
// connection is closed. THREAD is "sockets" for a thread that has called epoll_wait; CALLERS is a
// hash of the stack, which identifies the call site.
#define _GNU_SOURCE
#include <dirent.h>
#include <dlfcn.h>
#include <errno.h>
#include <execinfo.h>
#include <fcntl.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/syscall.h>
#include <sys/un.h>
#include <unistd.h>

static _Thread_local int serves_sockets;

int epoll_wait(int epoll, struct epoll_event* events, int count, int timeout) {
  serves_sockets = 1;
  return epoll_pwait(epoll, events, count, timeout, NULL);
}

static unsigned long callers(void) {
  void* frames[64];
  unsigned long hash = 0;
  for (int i = backtrace(frames, 64); i-- > 0;) hash = hash * 31 + (unsigned long)frames[i];
  return hash;
}

static void ask(const char* operation, const char* path) {
  if (strstr(path, getenv("GATE_FILES")) != path) return;
  struct sockaddr_un address = {.sun_family = AF_UNIX};
  strncpy(address.sun_path, getenv("GATE_SOCKET"), sizeof address.sun_path - 1);
  const int gate = socket(AF_UNIX, SOCK_SEQPACKET | SOCK_CLOEXEC, 0);
  if (connect(gate, (struct sockaddr*)&address, sizeof address) == 0) {
    char thread[16] = "sockets";
    if (!serves_sockets) prctl(PR_GET_NAME, thread);
    char text[PATH_MAX];
    snprintf(text, sizeof text, "%s %s %lx %s", thread, operation, callers(), path);
    send(gate, text, strlen(text), MSG_NOSIGNAL);
    while (recv(gate, text, 1, 0) < 0 && errno == EINTR) {
    }
  }
  syscall(SYS_close, gate);
}

// The file is `path` if that is absolute, else the one that `descriptor` names.
static void pass(const char* operation, int descriptor, const char* path) {
  const int before = errno;
  char link[32];
  char target[PATH_MAX] = {0};
  snprintf(link, sizeof link, "/proc/self/fd/%d", descriptor);
  if (path[0] == '/') {
    ask(operation, path);
  } else if (readlink(link, target, sizeof target - 1) > 0) {
    ask(operation, target);
  }
  errno = before;
}

#define GATED(result, name, descriptor, path, parameters, ...)        \
  result name parameters {                                            \
    pass(#name, descriptor, path);                                    \
    return ((__typeof__(name)*)dlsym(RTLD_NEXT, #name))(__VA_ARGS__); \
  }

GATED(ssize_t, read, d, "", (int d, void* to, size_t n), d, to, n)
GATED(ssize_t, pread, d, "", (int d, void* to, size_t n, off_t at), d, to, n, at)
GATED(ssize_t, write, d, "", (int d, const void* from, size_t n), d, from, n)
GATED(ssize_t, pwrite, d, "", (int d, const void* from, size_t n, off_t at), d, from, n, at)
GATED(int, fsync, d, "", (int d), d)
GATED(int, fdatasync, d, "", (int d), d)
GATED(int, ftruncate, d, "", (int d, off_t n), d, n)
GATED(int, fallocate, d, "", (int d, int how, off_t at, off_t n), d, how, at, n)
GATED(int, close, d, "", (int d), d)
GATED(int, stat, -1, p, (const char* p, struct stat* to), p, to)
GATED(DIR*, opendir, -1, p, (const char* p), p)
GATED(int, mkdir, -1, p, (const char* p, mode_t mode), p, mode)
GATED(int, rename, -1, p, (const char* p, const char* to), p, to)
GATED(int, link, -1, p, (const char* p, const char* to), p, to)
GATED(int, remove, -1, p, (const char* p), p)
GATED(int, unlink, -1, p, (const char* p), p)
GATED(int, unlinkat, d, p, (int d, const char* p, int how), d, p, how)

int open(const char* path, int how, ...) {
  va_list more;
  va_start(more, how);
  const mode_t mode = (how & O_CREAT) != 0 ? va_arg(more, mode_t) : 0;
  va_end(more);
  pass("open", -1, path);
  return openat(AT_FDCWD, path, how, mode);
}
