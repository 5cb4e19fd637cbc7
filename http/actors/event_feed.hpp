// event_feed: a shard's events as a long poll, as server-sent events or as results of a batch. A
// stream is a loop of polls, so it holds at most one poll's events. Load delays a watch, but does
// not fail it. Independent of whose events they are.
//
// A watch is always linearizable. It stops waiting when its client closes the connection, or only
// its sending side. It fails with no_leader about 5 s after its node has lost the leader, unless it
// finds a new one. `wait_ms` is at most 60,000.
//
// When a new actor takes a key, `0-0-0` starts at its events, and a cursor that had not reached the
// last event of the old one has expired. An end user's `0-0-0` also skips the events of an actor
// that no longer exists, because a page may watch its key before the first call.
#pragma once

#include <functional>
#include <string>
#include <string_view>

#include "http/access/access_rules.hpp"
#include "http/actors/app_request.hpp"

namespace troupe::http {

class guard;

struct event_feed {
  durable::actor_address actor;
  /// Like hosted_app::poll().
  std::function<std::function<void()>(const std::string& account, const durable::poll_query&,
                                      const query_options&, completion)>
      poll;
  /// An event as JSON. It may fail with too_large beyond `bytes_max`.
  std::function<raft::expected<std::string, error>(std::string_view value, std::size_t bytes_max)>
      to_json;
  std::string_view recovery;  ///< what to do after cursor_expired; a literal
  access_need need;           ///< a watch passes the guard again before it sends events
};

/// Reads `cursor`, `wait_ms`, `limit`, `timeout_ms` and Last-Event-ID, and responds.
void serve_events(const exchange_ptr& call, event_feed feed, const guard& door);

}  // namespace troupe::http
