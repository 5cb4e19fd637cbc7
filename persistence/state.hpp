// state: moved to troupe/processor.hpp. Older programs may rely on the other includes.
#pragma once

#include <functional>
#include <optional>
#include <string>
#include <string_view>

#include "persistence/status.hpp"
#include "troupe/processor.hpp"
