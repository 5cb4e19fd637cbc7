// channel_news: what commits have changed in a group's channels, for the sender on its leader. A
// group that sends nothing has none. Independent of who acts on it.
#pragma once

#include <functional>
#include <set>
#include <string>

#include "codec/channel_rows.hpp"

namespace troupe::actors {

struct channel_news {
  codec::channel_summary summary{};  ///< as committed
  /// The names whose queues have new messages. It may include some whose command was undone.
  std::set<std::string, std::less<>> receivers{};
};

}  // namespace troupe::actors
