#include "codec/error_form.hpp"

#include "codec/hello.hpp"

namespace troupe::codec {
namespace {

/// The first code whose outcome is unknown, and the first that is not retryable.
constexpr auto first_unknown = static_cast<std::uint16_t>(error_code::outcome_unknown);
constexpr auto first_final = static_cast<std::uint16_t>(error_code::unknown_group);

/// The last codes of protocol 2 in each class. Never change these.
bool is_of_protocol_2(std::uint16_t code) {
  constexpr auto last_retriable = static_cast<std::uint16_t>(error_code::read_timed_out);
  constexpr auto last_final = static_cast<std::uint16_t>(error_code::session_expired);
  return code <= last_retriable || code == first_unknown ||
         (code >= first_final && code <= last_final);
}

error_code same_advice(std::uint16_t code) {
  if (code < first_unknown) return error_code::overloaded;
  return code < first_final ? error_code::outcome_unknown : error_code::refused;
}

}  // namespace

error_code code_for(std::uint32_t protocol, error_code code) {
  const auto number = static_cast<std::uint16_t>(code);
  return protocol > protocol_oldest || is_of_protocol_2(number) ? code : same_advice(number);
}

error_code take_code(cursor& c, const char* field) {
  const auto number = static_cast<std::uint16_t>(c.number(field, UINT16_MAX));
  const auto code = static_cast<error_code>(number);
  return name_of(code).empty() ? same_advice(number) : code;
}

}  // namespace troupe::codec
