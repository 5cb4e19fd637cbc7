// event_page: the events of a poll's reply as JSON, and as the body of a long poll or a part of a
// stream. Independent of when they are sent.
//
//   bound   8 MiB of JSON values in a page, which then ends early
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "http/actors/event_feed.hpp"

namespace troupe::http {

struct event_page {
  std::vector<durable::published_event> events;  ///< their values are JSON
  durable::event_cursor cursor;                  ///< for the next poll
  bool has_more = false;                         ///< it lacks events of the reply
  /// Why the next event has no JSON. The page is then empty, and its cursor is after that event.
  std::optional<error> too_large{};
};

/// Ends the page before the event that would exceed `bytes_max`, but always moves past the first.
event_page event_page_of(const event_feed& feed, const durable::poll_reply& reply,
                         std::size_t bytes_max);

response as_long_poll(const event_page& page);
response as_stream_part(const event_page& page);

}  // namespace troupe::http
