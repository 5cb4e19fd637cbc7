// callback: invokes a callback supplied by a user of the library. Exceptions are logged and
// swallowed, so they cannot terminate the calling actor or thread. Independent of the arguments.
#pragma once

#include <exception>
#include <utility>

namespace troupe::actors {

void log_thrown(const char* what) noexcept;

template <class Function, class... Args>
void call_back(const Function& f, Args&&... args) noexcept {
  try {
    f(std::forward<Args>(args)...);
  } catch (const std::exception& e) {
    log_thrown(e.what());
  } catch (...) {
    log_thrown("not a std::exception");
  }
}

}  // namespace troupe::actors
