// token_issuing: the route with which an app's backend gets a token for an end user, and its place
// in the OpenAPI document. Independent of the token's format.
//
// The issuer needs `issue` and each action on every such actor. With `r` it may grant `call:` for a
// query, and with `w` for a command. For a pattern, or a handler that is not in the active version,
// it needs both, or a `call:` that covers the name. `keys` may be empty, but the issuer then still
// needs `issue` somewhere in the app. `list` and `states` need a prefix, and no token has `issue`.
// An end user cannot list the states of runs, which have their errors and journals. In an app with
// tenants, each key and prefix must start with the name of the same existing tenant.
//
// Types and handlers are not compared with the schema, because a token may be issued just before
// the version that adds them. So a misspelt name shows only when the token is used, as a 403.
#pragma once

#include <string>

#include "http/actors/app_request.hpp"

namespace troupe::http {

class guard;

/// POST /actors/v1/{app}/end-user-tokens, admitted for any account.
void issue_end_user_token(const exchange_ptr& call, const app_ptr& app, const guard& door);

/// `document` is the app's, from openapi_document().
std::string with_token_operation(const std::string& document, const std::string& app);

}  // namespace troupe::http
