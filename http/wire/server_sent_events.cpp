#include "http/wire/server_sent_events.hpp"

#include <utility>

namespace troupe::http {

namespace {

constexpr std::string_view event_stream_type = "text/event-stream";

bool is_watch_route(const request& r) {
  if (r.path.starts_with("/actors/")) return r.path.ends_with("/events");
  parameters given;
  return r.path == "/kv/v1" && given.add_form(r.query) &&
         equal_ignoring_case(given.find("watch").value_or(""), "true");
}

/// Those of the retriable errors.
bool is_temporary_status(unsigned status) {
  return status == 421 || status == 429 || status == 503 || status == 504 || status == 507;
}

}  // namespace

bool asks_for_event_stream(const request& r) {
  return r.method == "GET" &&
         r.header("Accept").value_or("").find(event_stream_type) != std::string_view::npos &&
         is_watch_route(r);
}

response event_stream_part(std::string text) {
  // The second header keeps nginx from buffering the stream.
  return {200,
          std::move(text),
          std::string(event_stream_type),
          {{"Cache-Control", "no-store"}, {"X-Accel-Buffering", "no"}}};
}

void append_stream_event(std::string& text, std::string_view id, std::string_view data,
                         std::string_view type) {
  text.append("id: ").append(id).append("\n");
  if (!type.empty()) text.append("event: ").append(type).append("\n");
  if (!data.empty()) text.append("data: ").append(data).append("\n");
  text.append("\n");
}

void keep_browser_reconnecting(const request& r, response& out) {
  if (is_temporary_status(out.status) && asks_for_event_stream(r)) {
    out = event_stream_part(": " + out.body + "\n\n");
  }
}

}  // namespace troupe::http
