// openapi: describes an app's HTTP routes as an OpenAPI 3.0 document. Independent of the server.
#pragma once

#include <string>

#include "durable/encoding/json.hpp"
#include "durable/encoding/schema.hpp"

namespace troupe::durable {

struct openapi_options {
  /// What precedes /actors in the request for the document, such as "/nacos".
  std::string base_path{};
  /// With `string`, each operation has the required parameter `int64=string`.
  int64_form wide = int64_form::number;
  bool has_workers = false;  ///< commands then accept `Prefer: respond-async`
  by_name<std::string> json_schemas{};  ///< see registration
};

/// JSON text with one operation for each public handler and each event stream.
std::string openapi_document(const schema& active, const openapi_options& options = {});

}  // namespace troupe::durable
