// processing: moved to troupe/processor.hpp. Older programs may rely on the other includes.
#pragma once

#include <cstdint>
#include <string>
#include <utility>

#include "codec/error.hpp"
#include "raft/bytes.hpp"
#include "raft/types.hpp"
#include "troupe/processor.hpp"
