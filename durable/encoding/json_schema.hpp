// json_schema: rewrites a worker's JSON Schema (draft 2020-12) in the dialect of OpenAPI 3.0.
// Independent of apps.
#pragma once

#include <nlohmann/json_fwd.hpp>
#include <string>

namespace troupe::durable {

/// Accepts any JSON of limited depth, and leaves out what OpenAPI 3.0 cannot express. The
/// definitions that `source` refers to are added to `components`, under names that start with
/// `prefix`.
nlohmann::json to_openapi_schema(const nlohmann::json& source, const std::string& prefix,
                                 nlohmann::json& components);

nlohmann::json component_reference(const std::string& name);

/// The same OpenAPI schema, but it also allows null.
nlohmann::json nullable_schema(nlohmann::json inner);

}  // namespace troupe::durable
