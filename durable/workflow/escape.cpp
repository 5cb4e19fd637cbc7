#include "durable/workflow/escape.hpp"

#include <cxxabi.h>

#include <atomic>
#include <csetjmp>
#include <cstdlib>
#include <cstring>
#include <exception>
#include <mutex>
#include <utility>

namespace troupe::durable {

namespace {

/// A thread's exceptions, as the Itanium C++ ABI lays them out (exception handling, §2.2.2).
struct thread_exceptions {
  void* caught = nullptr;
  unsigned uncaught = 0;
};

thread_exceptions exceptions_of_thread() {
  thread_exceptions now;
  std::memcpy(static_cast<void*>(&now), abi::__cxa_get_globals(), sizeof(now));
  return now;
}

/// Ends the catch blocks and the unwinding that a jump has left.
void restore_exceptions(const thread_exceptions& earlier) {
  while (exceptions_of_thread().caught != earlier.caught) abi::__cxa_end_catch();
  std::memcpy(abi::__cxa_get_globals(), &earlier, sizeof(earlier));
}

struct escape_point;
thread_local escape_point* innermost_escape = nullptr;

struct escape_point {
  explicit escape_point(const std::function<bool()>& expects) : is_expected(expects) {}
  escape_point(const escape_point&) = delete;
  escape_point& operator=(const escape_point&) = delete;
  ~escape_point() { innermost_escape = outer; }

  const std::function<bool()>& is_expected;
  escape_point* const outer = std::exchange(innermost_escape, this);
  const thread_exceptions exceptions = exceptions_of_thread();
  std::jmp_buf target{};
};

// NOLINTBEGIN(cert-err52-cpp,modernize-avoid-setjmp-longjmp): an exception cannot get out
[[noreturn]] void jump_out(function_exit how) {
  restore_exceptions(innermost_escape->exceptions);
  std::longjmp(innermost_escape->target, static_cast<int>(how));
}

function_exit call_from(escape_point& point, const std::function<void()>& function) {
  switch (setjmp(point.target)) {
    case 0:
      function();
      return function_exit::returned;
    case static_cast<int>(function_exit::escaped):
      return function_exit::escaped;
    default:
      return function_exit::terminated;
  }
}
// NOLINTEND(cert-err52-cpp,modernize-avoid-setjmp-longjmp)

std::atomic<std::terminate_handler> earlier_terminate_handler{nullptr};

[[noreturn]] void escape_or_terminate() {
  if (innermost_escape != nullptr && innermost_escape->is_expected()) {
    jump_out(function_exit::terminated);
  }
  if (const auto earlier = earlier_terminate_handler.load()) earlier();
  std::abort();
}

}  // namespace

function_exit call_with_escape(const std::function<void()>& function,
                               const std::function<bool()>& is_expected) {
  static std::once_flag installed;
  std::call_once(installed,
                 [] { earlier_terminate_handler = std::set_terminate(&escape_or_terminate); });
  escape_point point(is_expected);
  return call_from(point, function);
}

void escape() {
  jump_out(function_exit::escaped);
}

}  // namespace troupe::durable
