#include "server/supervisor.hpp"

#include <sys/socket.h>
#include <sys/un.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <cstdlib>
#include <cstring>

#include "actors/logging.hpp"

namespace troupe::apps {

void tell_supervisor(std::string_view state) {
  const char* const name = std::getenv("NOTIFY_SOCKET");
  if (name == nullptr || *name == '\0') return;
  sockaddr_un to{};
  to.sun_family = AF_UNIX;
  const auto size = offsetof(sockaddr_un, sun_path) +
                    std::string_view(name).copy(to.sun_path, sizeof to.sun_path);
  if (to.sun_path[0] == '@') to.sun_path[0] = '\0';  // an abstract name
  const int out = ::socket(AF_UNIX, SOCK_DGRAM | SOCK_CLOEXEC, 0);
  if (out < 0 || ::sendto(out, state.data(), state.size(), 0, reinterpret_cast<sockaddr*>(&to),
                          static_cast<socklen_t>(size)) < 0) {
    actors::log_warning("NOTIFY_SOCKET {}: cannot send {}: {}", name, state, std::strerror(errno));
  }
  if (out >= 0) ::close(out);
}

}  // namespace troupe::apps
