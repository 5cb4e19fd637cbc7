// refusals: the wording of the processors' rejections. It is part of the replicated reply and must
// never change.
#pragma once

#include <string>
#include <string_view>

#include "troupe/processor.hpp"

namespace troupe::processors {

/// For a rejection that callers distinguish from the others.
reply rejection(error_reason reason, std::string why);

/// "Configuration operation failed. " and the detail.
reply operation_failed(std::string_view of_what, const std::string& detail);

}  // namespace troupe::processors
