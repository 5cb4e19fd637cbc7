// metrics_sources: where the figures of this node stand, beside the groups' own. Knows nothing of
// who counts.
#pragma once

#include <cstddef>
#include <functional>
#include <memory>

#include "actors/queue_table.hpp"
#include "http/extension.hpp"
#include "http/wire/request_counts.hpp"
#include "http/wire/server_options.hpp"

namespace troupe::http {

struct metrics_sources {
  extensions_ptr extensions;
  std::function<std::size_t()> connections;
  std::size_t connections_max = 0;
  std::shared_ptr<const request_counts> requests;
  server_options options;
  std::shared_ptr<actors::queue_table> queues = std::make_shared<actors::queue_table>();
};

}  // namespace troupe::http
