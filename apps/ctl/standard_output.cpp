#include "apps/ctl/standard_output.hpp"

#include <fcntl.h>
#include <poll.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <iostream>
#include <system_error>

namespace troupe::apps {
namespace {

/// If a standard stream is closed, the next socket would get its descriptor, and with it the
/// output.
void reserve_standard_descriptors() {
  for (int opened = 0; opened >= 0 && opened <= STDERR_FILENO;) {
    opened = open("/dev/null", O_RDONLY | O_CLOEXEC);
    if (opened > STDERR_FILENO) close(opened);
  }
}

}  // namespace

standard_output::standard_output() : before_(std::cout.rdbuf(this)) {
  reserve_standard_descriptors();
  std::signal(SIGPIPE, SIG_IGN);
  setp(buffer_.data(), buffer_.data() + buffer_.size());
}

standard_output::~standard_output() {
  sync();
  std::cout.rdbuf(before_);
}

std::string standard_output::finish() {
  std::cout.flush();
  if (failed_with_ == 0 || failed_with_ == EPIPE) return {};
  return "standard output cannot be written: " + std::system_category().message(failed_with_);
}

standard_output::int_type standard_output::overflow(int_type c) {
  if (sync() != 0) return traits_type::eof();
  if (!traits_type::eq_int_type(c, traits_type::eof())) sputc(traits_type::to_char_type(c));
  return traits_type::not_eof(c);
}

int standard_output::sync() {
  const char* from = pbase();
  while (from < pptr() && failed_with_ == 0) {
    const auto written = write(STDOUT_FILENO, from, static_cast<std::size_t>(pptr() - from));
    if (written >= 0) {
      from += written;
    } else if (errno == EAGAIN) {
      // Another process that shares the terminal made it non-blocking.
      pollfd writable{STDOUT_FILENO, POLLOUT, 0};
      poll(&writable, 1, -1);
    } else if (errno != EINTR) {
      failed_with_ = errno;
    }
  }
  setp(buffer_.data(), buffer_.data() + buffer_.size());
  return failed_with_ == 0 ? 0 : -1;
}

}  // namespace troupe::apps
