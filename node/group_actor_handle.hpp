// group_actor_handle: moved to troupe/caf.hpp. Older programs may rely on the other includes.
#pragma once

#include "groups/group.hpp"
#include "groups/messages.hpp"
#include "troupe/caf.hpp"
