// never_blocks: moved to troupe/processor.hpp.
#pragma once

#include "troupe/processor.hpp"
