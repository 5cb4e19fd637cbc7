// wording: whether errors and logs name the flags and tools of a server, or the options and
// functions of the library. Independent of the texts.
//
// The choice holds for the whole process, as do a server's log and signal handlers.
#pragma once

#include <atomic>
#include <string>

namespace troupe::persistence {

/// While one exists, the program is a troupe::server.
class server_wording {
 public:
  server_wording() { ++count_; }
  ~server_wording() { --count_; }
  server_wording(const server_wording&) = delete;
  server_wording& operator=(const server_wording&) = delete;

  static bool is_on() { return count_ > 0; }

 private:
  static inline std::atomic<int> count_{0};
};

inline std::string worded(const std::string& for_server, const std::string& for_library) {
  return server_wording::is_on() ? for_server : for_library;
}

}  // namespace troupe::persistence
