// session: moved to troupe/session.hpp. Older programs may rely on the other includes.
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <memory>

#include "groups/group.hpp"
#include "raft/expected.hpp"
#include "troupe/session.hpp"
