// schema_lookup: finds handlers and result types in a schema. Independent of journals.
#pragma once

#include <string_view>

#include "durable/encoding/schema.hpp"

namespace troupe::durable {

/// Null if the schema lacks it.
const schema_handler* handler_in(const schema& described, std::string_view type,
                                 std::string_view name);
/// The type of `result` in the status of a workflow's runs; null if it has none.
const schema_type* result_type_of(const schema& described, std::string_view workflow);
const schema_type* status_field_type(const schema& described, std::string_view workflow,
                                     std::string_view name);

}  // namespace troupe::durable
