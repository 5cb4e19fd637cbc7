// client_replies: keeps the text of unexpected exceptions from users who may only call. Independent
// of whether a request is permitted, and of sockets.
#pragma once

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "codec/request_codec.hpp"
#include "http/access/account_table.hpp"
#include "troupe/group.hpp"

namespace troupe::durable {
struct schema;
struct actor_address;
}  // namespace troupe::durable

namespace troupe::http {

/// The app that a native request to this group is for, if it is for one.
[[nodiscard]] std::string app_addressed_by(const account_table& accounts, std::string_view group);

/// True for an administrator, and for a user who may list the actor's state, because that of a run
/// has the same text.
[[nodiscard]] bool sees_exceptions(const account_table& accounts, std::string_view user,
                                   const std::string& app, const durable::actor_address& actor);

/// For the error of a kind's group.
[[nodiscard]] error without_processor_exception(error failure);

/// Returns a completion that gives `done` what this native client may see of the reply to `r`.
/// `client` and `schema_of` are as for check_client_request().
[[nodiscard]] completion filter_client_reply(
    const account_table& accounts, const std::string& client, const codec::request& r,
    const std::function<std::shared_ptr<const durable::schema>(const std::string&)>& schema_of,
    completion done);

}  // namespace troupe::http
