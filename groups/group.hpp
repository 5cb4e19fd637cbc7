// group: moved to troupe/group.hpp. Older programs may rely on the other includes.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>

#include "actors/result.hpp"
#include "codec/error.hpp"
#include "raft/bytes.hpp"
#include "raft/types.hpp"
#include "troupe/group.hpp"
