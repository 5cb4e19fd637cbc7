// client: moved to troupe/client.hpp. Older programs may rely on the other includes.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "actors/tls/settings.hpp"
#include "groups/group.hpp"
#include "raft/expected.hpp"
#include "troupe/client.hpp"
