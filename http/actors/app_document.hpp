// app_document: serves an app's OpenAPI document, for the address at which it was requested.
// Independent of the document's content.
#pragma once

#include "http/actors/app_request.hpp"

namespace troupe::http {

/// GET /actors/v1/{app}/openapi.json
void serve_openapi_document(const exchange_ptr& call, const app_ptr& app);

}  // namespace troupe::http
