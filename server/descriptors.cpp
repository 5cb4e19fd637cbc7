#include "server/descriptors.hpp"

#include <sys/resource.h>

#include <algorithm>
#include <cerrno>
#include <cstring>

#include "actors/links/peer_listener.hpp"
#include "actors/logging.hpp"
#include "persistence/descriptor_share.hpp"

namespace troupe::apps {

void raise_descriptor_limit(const trouped_options& options) {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  const auto before = files.rlim_cur;
  files.rlim_cur = files.rlim_max;
  if (before != files.rlim_max && setrlimit(RLIMIT_NOFILE, &files) != 0) {
    actors::log_warning("cannot raise the open file limit from {} to {}: {}", before,
                        files.rlim_max, std::strerror(errno));
    files.rlim_cur = before;
  }
  using persistence::descriptor_use;
  const auto compare = [&files](descriptor_use use, std::uint32_t wanted, const char* what,
                                const char* setting) {
    const auto connections = persistence::descriptor_share(use);
    if (connections >= wanted) return;
    actors::log_warning(
        "the open file limit of {} allows only {} {}, not the {} of --{}; raise the hard limit "
        "(ulimit -Hn, LimitNOFILE)",
        files.rlim_cur, connections, what, wanted, setting);
  };
  compare(descriptor_use::http_connections, options.http_connections_max, "HTTP connections",
          "http-connections-max");
  compare(descriptor_use::peer_connections, options.client_connections_max,
          "peer and native client connections", "client-connections-max");
}

std::size_t spare_descriptors(const trouped_options& options) {
  using persistence::descriptor_use;
  const auto left = [](descriptor_use use, std::size_t wanted) {
    const auto share = descriptor_share(use);
    return share - std::min(share, wanted);
  };
  return left(descriptor_use::http_connections, options.http_connections_max) +
         left(descriptor_use::peer_connections,
              options.client_connections_max + actors::listener_options::members_room_max);
}

}  // namespace troupe::apps
