// json_instances: compiles the JSON library's parser and serializer in one unit instead of in each
// user. Independent of the data.
#pragma once

#include <nlohmann/json.hpp>

#include "codec/bounded_json.hpp"

extern template class nlohmann::detail::serializer<nlohmann::json>;
extern template class nlohmann::detail::serializer<nlohmann::ordered_json>;
extern template troupe::bounded_json<nlohmann::json> troupe::read_json(std::string_view);
extern template troupe::bounded_json<nlohmann::ordered_json> troupe::read_json(std::string_view);
