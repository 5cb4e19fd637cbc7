// error: moved to troupe/error.hpp. Older programs may rely on the other includes.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "troupe/error.hpp"
