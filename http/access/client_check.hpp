// client_check: admits only administrators as native clients, because such a client can access
// every group, like /kv and /admin. Independent of sockets and requests.
#pragma once

#include <memory>

#include "actors/links/peer_listener.hpp"
#include "http/access/authenticator.hpp"

namespace troupe::http {

actors::client_check administrators_only(std::shared_ptr<authenticator> who);

}  // namespace troupe::http
