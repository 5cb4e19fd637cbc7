// json_shapes: whether a worker's JSON Schemas describe every part of the `json` values, such as
// unions, inside a value. Independent of shards, which do not store those schemas.
//
// This is no validator. It looks for what a later version may add and old code would drop: a
// member, an alternative or a constant. So an object with `properties` is closed unless it has
// `additionalProperties`, and ranges, formats and the types of scalars are left to the SDK.
#pragma once

#include <nlohmann/json.hpp>
#include <string>
#include <string_view>

#include "durable/encoding/schema.hpp"

namespace troupe::durable {

class json_shapes {
 public:
  /// `json_schemas` has JSON text by place, as in a registration. Both must outlive it.
  json_shapes(const schema& worker, const by_name<std::string>& json_schemas)
      : worker_(worker), texts_(json_schemas) {}

  /// `bytes` has passed known_part_of(). A `json` value without a schema may be anything. One that
  /// takes too long to check does not fit.
  [[nodiscard]] bool fits(const std::string& place, const schema_type& type,
                          std::string_view bytes);

 private:
  bool fits_json(const std::string& place, std::string_view bytes);

  const schema& worker_;
  const by_name<std::string>& texts_;
  by_name<nlohmann::json> parsed_;
};

}  // namespace troupe::durable
