// openapi: describes an app's HTTP routes as an OpenAPI 3.0 document. Independent of the server.
#pragma once

#include <string>

#include "durable/encoding/schema.hpp"

namespace troupe::durable {

/// JSON text with one operation for each public handler and each event stream.
std::string openapi_document(const schema& active);

}  // namespace troupe::durable
