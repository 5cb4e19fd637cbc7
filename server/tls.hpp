// tls: loads the server's certificate at start, and again when its files change. Independent of
// ports.
#pragma once

#include <string>
#include <thread>

#include "actors/tls/settings.hpp"
#include "raft/expected.hpp"

namespace troupe::apps {

struct trouped_tls {
  actors::tls_ptr context;  ///< null without a certificate
  std::jthread reloading;   ///< reads the files each second
};

/// Starts a thread: block signals first. The error names the flag, the file and what is wrong.
raft::expected<trouped_tls, std::string> start_tls(const actors::tls_settings& settings);

}  // namespace troupe::apps
