// public_errors: removes the text of unexpected exceptions from what a shard returns. Such a text
// is meant for operators, and may quote anything, such as a password. Rejections stay as they are.
// Independent of who the reader is.
//
// Every engine and SDK must put one of these phrases before an exception: "the handler threw: ",
// "the validator threw: " or ") has an unknown outcome: ". For example,
//   step 1 (effect save) has an unknown outcome: cannot connect
// becomes
//   step 1 (effect save) has an unknown outcome; only operators can see the cause
// The stack and causes of a rejection follow an empty line and "Details:", and are removed too. The
// errors of a failed handler, a stuck run and a step's attempt are replaced as a whole.
#pragma once

#include <string>
#include <string_view>

#include "durable/protocol.hpp"

namespace troupe::durable {

/// A run that fails stores only a text, in which it may quote the errors of its steps and children.
/// Every engine puts a fixed phrase before an exception, so the result ends at the first of those.
std::string public_text(std::string_view text);

error public_error(error failure);

/// Whatever has made a run stuck was unexpected.
std::string public_run_error(std::string_view phase, std::string_view text);

/// For the encoded status or event of a run.
std::string public_run_value(std::string_view encoded);

/// `run_handler` is the name that was called, or empty unless the actor is a run.
call_reply public_reply(call_reply reply, std::string_view run_handler);

}  // namespace troupe::durable
