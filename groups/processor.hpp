// processor: moved to troupe/processor.hpp. Older programs may rely on the other includes.
#pragma once

#include <string>
#include <string_view>

#include "actors/processing.hpp"
#include "codec/error.hpp"
#include "persistence/state.hpp"
#include "raft/types.hpp"
#include "troupe/processor.hpp"
