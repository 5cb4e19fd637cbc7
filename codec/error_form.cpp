#include "codec/error_form.hpp"

#include <cstdint>

namespace troupe::codec {
namespace {

/// The first code whose outcome is unknown, and the first that is not retryable.
constexpr auto first_unknown = static_cast<std::uint16_t>(error_code::outcome_unknown);
constexpr auto first_final = static_cast<std::uint16_t>(error_code::unknown_group);

error_code same_advice(std::uint16_t code) {
  if (code < first_unknown) return error_code::overloaded;
  return code < first_final ? error_code::outcome_unknown : error_code::refused;
}

}  // namespace

error_code take_code(cursor& c, const char* field) {
  const auto number = static_cast<std::uint16_t>(c.number(field, UINT16_MAX));
  const auto code = static_cast<error_code>(number);
  return name_of(code).empty() ? same_advice(number) : code;
}

}  // namespace troupe::codec
