// Linked into the bundled libcrypt, in place of the function that glibc has only since 2.36.
#include <stdlib.h>
#include <unistd.h>

// Like glibc's, it reads the kernel's generator and aborts if that fails. getentropy() accepts at
// most 256 bytes, and libcrypt has the same limit.
void arc4random_buf(void* buffer, size_t size) {
  if (getentropy(buffer, size) != 0) abort();
}
