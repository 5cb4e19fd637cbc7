// thread_name: sets the name that top, perf and debuggers show for a thread.
#pragma once

#include <pthread.h>

namespace troupe::persistence {

/// Up to 15 characters; a longer name is ignored.
inline void name_this_thread(const char* name) {
  static_cast<void>(pthread_setname_np(pthread_self(), name));
}

}  // namespace troupe::persistence
