#include "nacos/http/naming/naming_pages.hpp"

#include <algorithm>
#include <string>

#include "http/wire/json_answer.hpp"

namespace troupe::http {

namespace {

constexpr std::uint64_t number_max = std::uint64_t{1} << 31U;

response bad_number(const naming_dialect& says, const char* name) {
  return says.refused(nacos_code::parameter_validate_error,
                      "Param '" + std::string(name) +
                          "' is illegal, the value should be between 1 "
                          "and " +
                          std::to_string(number_max) + ".");
}

}  // namespace

naming_read<naming_page> read_page(const naming_parameters& p, const naming_dialect& says,
                                   std::optional<naming_page> otherwise, std::uint64_t size_max) {
  naming_page page = otherwise.value_or(naming_page{});
  const struct {
    const char* name;
    std::uint64_t& value;
    std::uint64_t min;
  } numbers[] = {{"pageNo", page.number, 0}, {"pageSize", page.size, 1}};
  for (const auto& n : numbers) {
    const auto text = p.find(n.name);
    if (!text && otherwise) continue;
    if (!text) return raft::unexpected(says.missing(n.name));
    const auto value = parse_number(*text, n.min, number_max);
    if (!value) return raft::unexpected(bad_number(says, n.name));
    n.value = *value;
  }
  // Who counts from 0 gets the first page twice, as from Nacos.
  page.number = std::max<std::uint64_t>(page.number, 1);
  page.size = std::min(page.size, size_max);
  return page;
}

response page_result(const naming_page& page, std::uint64_t total, const std::string& items) {
  return {200,
          R"({"code":0,"message":"success","data":{"totalCount":)" + std::to_string(total) +
              R"(,"pageNumber":)" + std::to_string(page.number) + R"(,"pagesAvailable":)" +
              std::to_string((total + page.size - 1) / page.size) + R"(,"pageItems":)" + items +
              "}}",
          std::string(json_type),
          {}};
}

}  // namespace troupe::http
