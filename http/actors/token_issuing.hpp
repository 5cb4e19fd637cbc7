// token_issuing: the route with which an app's backend gets a token for an end user, and its place
// in the OpenAPI document. Independent of the token's format.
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
