// reply_texts: the error messages that a run finds in its journal. Journals of every release have
// only the text, so none may change. Independent of the code that produces and matches them.
#pragma once

#include <string_view>

namespace troupe::durable {

// For a run, which must not take these responses for a rejection.
inline constexpr std::string_view purged_request = "an operator purged the request";
inline constexpr std::string_view deleted_receiver = "an operator deleted the receiver";

}  // namespace troupe::durable
