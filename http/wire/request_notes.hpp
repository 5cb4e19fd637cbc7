// request_notes: what a response adds to the console's overview, besides its route's tally.
// Independent of how that is collected.
#pragma once

#include <memory>

#include "http/wire/exchange.hpp"

namespace troupe::http {

/// An exchange whose response can be counted in a second tally.
class counts_twice {
 public:
  counts_twice() = default;
  counts_twice(const counts_twice&) = delete;
  counts_twice& operator=(const counts_twice&) = delete;
  virtual ~counts_twice() = default;
  /// On the connection's strand, before anything may respond.
  virtual void also_count_in(std::shared_ptr<route_tally> tally) = 0;
  /// The route's tally, or null. The caller then counts in it, and the response itself does not.
  virtual route_tally* take_tally() { return nullptr; }
};

/// Notes a successful change of the cluster or its accounts as a recent event. The query and the
/// body are left out, because they may hold credentials.
void note_command(const exchange& call, unsigned status);

}  // namespace troupe::http
