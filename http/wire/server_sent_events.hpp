// server_sent_events: the format of event streams, as the HTML standard defines it. Independent of
// what the events are.
#pragma once

#include <string>
#include <string_view>

#include "http/wire/exchange.hpp"

namespace troupe::http {

/// Whether it is a request to a watch route that accepts text/event-stream.
bool asks_for_event_stream(const request& r);

response event_stream_part(std::string text);

/// Without `data` it only moves the client's Last-Event-ID. No argument may contain a line break.
void append_stream_event(std::string& text, std::string_view id, std::string_view data = {},
                         std::string_view type = {});

/// A browser reconnects after a stream has ended, but never after an error status. So a temporary
/// error becomes a stream that has only a comment. Other responses stay as they are.
void keep_browser_reconnecting(const request& r, response& out);

}  // namespace troupe::http
