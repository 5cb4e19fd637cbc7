#include "http/actors/event_page.hpp"

#include "http/wire/server_sent_events.hpp"

namespace troupe::http {

event_page event_page_of(const event_feed& feed, const durable::poll_reply& reply,
                         std::size_t bytes_max) {
  event_page page{.events = {}, .cursor = reply.cursor, .has_more = true};
  std::size_t bytes = 0;
  for (const auto& event : reply.events) {
    auto text = feed.to_json(event.value, bytes_max);
    if (!page.events.empty() && (!text || bytes + text->size() > bytes_max)) return page;
    page.cursor = event.cursor;
    if (!text) {
      page.too_large = text.error();
      return page;
    }
    bytes += text->size();
    page.events.push_back({*std::move(text), event.cursor});
  }
  page.cursor = reply.cursor;
  page.has_more = false;
  return page;
}

response as_long_poll(const event_page& page) {
  if (auto why = page.too_large) {
    why->message += "; to skip this event, watch from cursor " + to_string(page.cursor);
    return answer_of(*why);
  }
  std::vector<std::string> events;
  events.reserve(page.events.size());
  for (const auto& event : page.events) {
    events.push_back(with_json_member({{"cursor", to_string(event.cursor)}}, "value", event.value));
  }
  return json_text_response(
      with_json_member({{"cursor", to_string(page.cursor)}}, "events", json_array_of(events)));
}

response as_stream_part(const event_page& page) {
  std::string text;
  for (const auto& event : page.events) {
    append_stream_event(text, to_string(event.cursor), event.value);
  }
  if (page.too_large) {
    // A browser cannot read an error response, and could never get past the event.
    append_stream_event(text, to_string(page.cursor), answer_of(*page.too_large).body, "too_large");
  } else if (page.events.empty()) {
    append_stream_event(text, to_string(page.cursor));
  }
  return event_stream_part(std::move(text));
}

}  // namespace troupe::http
