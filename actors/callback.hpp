// callback: calls what a user of the library gave us to call. Whatever it throws is logged and ends
// there: it must not end the actor or the thread that had the answer. Knows nothing of what is
// told.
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
