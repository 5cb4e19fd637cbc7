#include "codec/reply_reasons.hpp"

#include <array>
#include <span>

namespace troupe::codec {
namespace {

struct known_message {
  error_code code;
  std::string_view start;
  std::string_view end;
  error_reason reason;
};

constexpr auto known_messages = std::to_array<known_message>({
    {error_code::refused, "authorization failed", "", error_reason::access_denied},
    {error_code::refused, "the service token was revoked", "", error_reason::access_denied},
    {error_code::outcome_unknown, "the command was applied", "", error_reason::reply_lost},
    {error_code::read_timed_out, "the state is at index ", "", error_reason::unchanged},
    {error_code::overloaded, "session: out of order", "", error_reason::out_of_order},
    {error_code::session_expired, "session ", " is not known, or no longer",
     error_reason::unknown_session},
    {error_code::overloaded, "an operator has paused ", "", error_reason::app_busy},
    {error_code::overloaded, "actor ", "", error_reason::app_busy},
    {error_code::overloaded, "shard ", "", error_reason::app_busy},
    {error_code::overloaded, "the app has more than ", "", error_reason::app_busy},
    {error_code::overloaded, "idempotency keys ", "", error_reason::app_busy},
    {error_code::overloaded, "the group has its limit ",
     " recent callers; retry later or reuse a client", error_reason::too_many_callers},
    {error_code::refused, "from: the run's journal has been replaced", "", error_reason::conflict},
});

constexpr auto built_in_messages = std::to_array<known_message>({
    {error_code::refused, "kv: ", "", error_reason::unsupported},
    {error_code::refused, "specified service ", " already exists!", error_reason::exists},
    {error_code::refused, "service ", " not found!", error_reason::not_found},
    {error_code::refused, "Service ", "Please unregister instance first", error_reason::not_empty},
    {error_code::refused, "errCode: 400,", "", error_reason::conflict},
});

error_reason reason_in(std::span<const known_message> table, error_code code,
                       std::string_view message) {
  for (const auto& known : table) {
    if (known.code == code && message.starts_with(known.start) && message.ends_with(known.end)) {
      return known.reason;
    }
  }
  return error_reason::unspecified;
}

}  // namespace

error_reason reason_in_message(error_code code, std::string_view message) {
  return reason_in(known_messages, code, message);
}

error_reason reason_of_built_in(const error& why) {
  if (why.reason != error_reason::unspecified) return why.reason;
  return reason_in(built_in_messages, why.code, why.message);
}

}  // namespace troupe::codec
