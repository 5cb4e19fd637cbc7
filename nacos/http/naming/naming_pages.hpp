// naming_pages: which part of a list a request asks for. Knows nothing of what is listed.
#pragma once

#include <cstdint>
#include <optional>

#include "nacos/http/naming/naming_dialect.hpp"
#include "nacos/http/naming/service_parameters.hpp"
#include "nacos/operations/naming_operations.hpp"

namespace troupe::http {

/// pageNo and pageSize; required without `otherwise`. A size above `size_max` is cut to it.
naming_read<naming_page> read_page(const naming_parameters& p, const naming_dialect& says,
                                   std::optional<naming_page> otherwise = {},
                                   std::uint64_t size_max = 10'000);

/// A page of Nacos 3 in a Result. `items` is a JSON array.
response page_result(const naming_page& page, std::uint64_t total, const std::string& items);

}  // namespace troupe::http
