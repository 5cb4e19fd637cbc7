// transaction_json: a key-value transaction and its result as JSON (docs/reference/http.md).
// Independent of requests and groups.
#pragma once

#include <string>
#include <string_view>

#include "processors/kv/messages.hpp"

namespace troupe::http {

/// Accepts no unknown or repeated field, since it might be a condition. Errors: invalid_argument or
/// too_large, naming the field.
outcome<processors::kv::transaction> transaction_from_json(std::string_view text);

std::string json_of_result(const processors::kv::transaction& sent,
                           const processors::kv::transaction_result& result);

}  // namespace troupe::http
