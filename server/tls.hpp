// tls: loads the server's certificates at start, and again when their files change. Independent of
// ports.
#pragma once

#include <string>
#include <thread>

#include "actors/tls/settings.hpp"
#include "raft/expected.hpp"

namespace troupe::apps {

struct trouped_tls {
  actors::tls_ptr context;  ///< null without a certificate
  actors::tls_ptr public_context;  ///< for the HTTP and gRPC ports; by default the same
  std::jthread reloading;   ///< reads the files each second
};

/// Starts a thread: block signals first. The error names the flag, the file and what is wrong.
raft::expected<trouped_tls, std::string> start_tls(const actors::tls_settings& settings,
                                                   const actors::tls_settings& public_settings);

}  // namespace troupe::apps
