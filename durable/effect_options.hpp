// effect_options: the timeout, retries and concurrency of one effect type; see app::effect(). They
// are not part of the schema, so changing them needs no new version. Independent of the handler.
#pragma once

#include <chrono>
#include <optional>

namespace troupe {

/// A value outside its range makes server::add() and node::add() fail with invalid_argument.
struct effect_options {
  /// From an attempt's start to attempt::deadline: 1 ms to 24 hours. A handler cannot be
  /// interrupted, so a later attempt is reported as overdue, keeps its thread, and its result
  /// counts.
  std::chrono::milliseconds timeout = std::chrono::seconds{60};
  /// How often an effect is attempted again after an exception; by default, until `retry_period`
  /// is over. A new leader counts from 0, so even with 0 an effect may run more than once;
  /// see `at_most_once`.
  std::optional<int> retries{};
  /// Attempts of this type that run at once on one node, over all shards: 1 to 1,024.
  int concurrency = 16;
  /// The pause before a retry starts at the first and doubles up to the second: 1 ms to 6 hours.
  std::chrono::milliseconds retry_delay_min = std::chrono::seconds{1};
  std::chrono::milliseconds retry_delay_max = std::chrono::minutes{10};
  /// An exception is final once the effect is this old: 0 to 30 days. The receiver should keep
  /// attempt::key for 12 hours longer, and for at least 24.
  std::chrono::milliseconds retry_period = std::chrono::hours{12};
  /// After a failover, an effect that may have started is not attempted again, and its outcome
  /// is unknown. `retries` is then 0 by default. Costs a commit.
  bool at_most_once = false;
};

}  // namespace troupe
