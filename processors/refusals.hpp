// refusals: the wording of the processors' rejections. It is part of the replicated reply and must
// never change.
#pragma once

#include <string>
#include <string_view>

#include "troupe/processor.hpp"

namespace troupe::processors {

/// "Configuration operation failed. " and the detail.
reply operation_failed(std::string_view of_what, const std::string& detail);

}  // namespace troupe::processors
