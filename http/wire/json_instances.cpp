#include "http/wire/json_instances.hpp"

template class nlohmann::detail::serializer<nlohmann::json>;
template class nlohmann::detail::serializer<nlohmann::ordered_json>;
template troupe::bounded_json<nlohmann::json> troupe::read_json(std::string_view);
template troupe::bounded_json<nlohmann::ordered_json> troupe::read_json(std::string_view);
