// json_instances: the JSON library's reader and writer are compiled in one unit, not in each that
// reads or writes. Knows nothing of what is read.
#pragma once

#include <nlohmann/json.hpp>

#include "codec/bounded_json.hpp"

extern template class nlohmann::detail::serializer<nlohmann::json>;
extern template class nlohmann::detail::serializer<nlohmann::ordered_json>;
extern template troupe::bounded_json<nlohmann::json> troupe::read_json(std::string_view);
extern template troupe::bounded_json<nlohmann::ordered_json> troupe::read_json(std::string_view);
