// client_check: decides which native clients may connect, and what they may request. Only an
// administrator can access every group, like /kv and /admin. Independent of sockets.
#pragma once

#include <functional>
#include <memory>
#include <string>

#include "actors/links/peer_listener.hpp"
#include "http/access/authenticator.hpp"

namespace troupe::durable {
struct schema;
}  // namespace troupe::durable

namespace troupe::http {

/// Admits administrators, and users with a permission for actors or groups. The node must also use
/// check_client_request(). On success the message names the client: the user, and after a NUL the
/// rest of its credential.
actors::client_check check_client_account(std::shared_ptr<authenticator> who);

/// An administrator may send anything. Other users may only call, query, watch and list the actors
/// that their permissions cover, and create, remove, list and use the groups that those cover. A
/// tenant's group is used only through its actors, never by a permission for groups. A client whose
/// credential has ended may do nothing. Errors: refused; unknown_group if the node knows no such
/// app or kind; no_leader while a permission for a group is not confirmed yet.
[[nodiscard]] error check_client_request(
    const account_table& accounts, const std::string& client, const codec::request& r,
    const std::function<std::shared_ptr<const durable::schema>(const std::string&)>& schema_of,
    const std::function<bool(const std::string&)>& is_kind = {});

}  // namespace troupe::http
