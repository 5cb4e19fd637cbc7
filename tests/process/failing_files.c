// failing_files: preloaded into a node, makes operations on some of its files fail.
// While the file $FAILING_RULE holds "ERRNO OPERATION PATTERN", that operation ("write", "sync" or
// "create") fails on each path that matches the shell pattern. With ERRNO 0 it hangs instead, until
// the file is deleted.
#define _GNU_SOURCE
#include <errno.h>
#include <fcntl.h>
#include <fnmatch.h>
#include <limits.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/syscall.h>
#include <unistd.h>

static int fails(const char* operation, int descriptor, const char* path) {
  const int before = errno;
  char text[PATH_MAX] = {0};
  const int rule = openat(AT_FDCWD, getenv("FAILING_RULE"), O_RDONLY | O_CLOEXEC);
  errno = before;
  if (rule < 0) return 0;
  const ssize_t size = read(rule, text, sizeof text - 1);
  close(rule);
  int error = 0;
  char failing[16];
  char pattern[1024];
  if (size <= 0 || sscanf(text, "%d %15s %1023s", &error, failing, pattern) != 3) return 0;
  char target[PATH_MAX] = {0};
  snprintf(text, sizeof text, "/proc/self/fd/%d", descriptor);
  if (path == NULL && readlink(text, target, sizeof target - 1) <= 0) return 0;
  if (strcmp(operation, failing) != 0 || fnmatch(pattern, path ? path : target, 0) != 0) return 0;
  while (error == 0 && access(getenv("FAILING_RULE"), F_OK) == 0) usleep(10000);
  errno = error;
  return error != 0;
}

ssize_t write(int file, const void* bytes, size_t size) {
  return fails("write", file, NULL) ? -1 : syscall(SYS_write, file, bytes, size);
}

int fsync(int file) {
  return fails("sync", file, NULL) ? -1 : (int)syscall(SYS_fsync, file);
}

int fdatasync(int file) {
  return fails("sync", file, NULL) ? -1 : (int)syscall(SYS_fdatasync, file);
}

int open(const char* path, int how, ...) {
  va_list more;
  va_start(more, how);
  const mode_t mode = (how & O_CREAT) != 0 ? va_arg(more, mode_t) : 0;
  va_end(more);
  if ((how & O_CREAT) != 0 && fails("create", -1, path)) return -1;
  return openat(AT_FDCWD, path, how, mode);
}
