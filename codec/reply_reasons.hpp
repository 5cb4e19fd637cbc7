// reply_reasons: the reasons of errors from nodes of 0.6.0, which state them only in the message.
// All other code tests error::reason. Delete this file when those nodes are no longer supported.
#pragma once

#include <string_view>

#include "troupe/error.hpp"

namespace troupe::codec {

/// For an error that was sent without the byte for its reason.
error_reason reason_in_message(error_code code, std::string_view message);

/// For an error of the key-value store or of Nacos. Their texts mean nothing in other groups, whose
/// processors may use the same words.
error_reason reason_of_built_in(const error& why);

}  // namespace troupe::codec
