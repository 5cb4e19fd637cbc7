#include "http/actors/event_feed.hpp"

#include <chrono>

#include "durable/encoding/json.hpp"
#include "http/access/guard.hpp"
#include "http/wire/streamed_response.hpp"

namespace troupe::http {

namespace {

constexpr std::uint32_t poll_wait_ms_default = 30'000;
/// An idle stream writes this often, which keeps proxies from closing it and detects a lost client.
constexpr std::uint32_t stream_wait_ms = 15'000;
/// hosted_app ends a wait this long before the timeout.
constexpr std::chrono::seconds poll_margin{1};
constexpr std::string_view event_stream_type = "text/event-stream";

/// Whether a watch's client has disconnected. Used on the connection's strand.
struct watcher {
  bool is_gone = false;
  std::function<void()> cancel_poll{};
};

/// Call it before anything can respond. A cancelled poll completes as usual, which ends the
/// exchange.
std::shared_ptr<watcher> watcher_of(exchange& call) {
  auto client = std::make_shared<watcher>();
  call.on_disconnect([client] {
    client->is_gone = true;
    if (client->cancel_poll) client->cancel_poll();
  });
  return client;
}

struct json_page {
  std::vector<std::string> values;  ///< of the first events of a reply
  durable::event_cursor cursor;
};

struct event_poll {
  std::shared_ptr<const event_feed> feed;
  durable::poll_query query;
  std::chrono::milliseconds timeout;  ///< in addition to the wait

  void send(watcher& client, completion done) const {
    client.cancel_poll = feed->poll(
        query, {.timeout = std::chrono::milliseconds(query.wait_ms) + poll_margin + timeout},
        std::move(done));
    if (client.is_gone && client.cancel_poll) client.cancel_poll();
  }
  /// Ends the page before an event that does not fit. Fails if that is the first event.
  [[nodiscard]] or_refusal<json_page> page_of(const durable::poll_reply& reply) const {
    json_page page{{}, reply.cursor};
    std::size_t bytes = 0;
    for (const auto& event : reply.events) {
      auto text = feed->to_json(event.value);
      if (!text && page.values.empty()) {
        return raft::unexpected(
            answer_of({error_code::too_large,
                       text.error().message + "; to skip this event, watch from cursor " +
                           to_string(event.cursor),
                       {}}));
      }
      if (!text || bytes + text->size() > durable::json_output_bytes_max) {
        page.cursor = reply.events[page.values.size() - 1].cursor;
        break;
      }
      bytes += text->size();
      page.values.push_back(*std::move(text));
    }
    return page;
  }
};

or_refusal<event_poll> read_poll(const request& r, event_feed feed) {
  const auto query = read_query(r, query_options{}.timeout);
  if (!query) return raft::unexpected(query.error());
  const auto limit = read_page_limit(*query);
  if (!limit) return raft::unexpected(limit.error());
  const auto wait_ms =
      read_number(*query, "wait_ms", 0, durable::poll_wait_ms_max, poll_wait_ms_default);
  if (!wait_ms) return raft::unexpected(wait_ms.error());

  const auto shared = std::make_shared<const event_feed>(std::move(feed));
  event_poll poll{shared, {.actor = shared->actor, .limit = *limit}, query->timeout};
  // A browser reconnects to the same URL, so the header is newer than the parameter.
  const auto last_seen = r.header("Last-Event-ID");
  if (const auto text = last_seen ? last_seen : query->values.find("cursor")) {
    const auto cursor = durable::parse_cursor(*text);
    if (!cursor) return raft::unexpected(answer_of(cursor.error()));
    poll.query.after = *cursor;
    poll.query.wait_ms = static_cast<std::uint32_t>(*wait_ms);
  }
  return poll;
}

response cursor_expired(const event_poll& poll) {
  return answer_of(
      {error_code::cursor_expired,
       "events after this cursor are no longer stored; " + std::string(poll.feed->recovery),
       {}});
}

response poll_response(const event_poll& poll, const durable::poll_reply& reply) {
  if (reply.is_expired) return cursor_expired(poll);
  const auto page = poll.page_of(reply);
  if (!page) return page.error();
  std::vector<std::string> events;
  events.reserve(page->values.size());
  for (std::size_t i = 0; i < page->values.size(); ++i) {
    events.push_back(with_json_member({{"cursor", to_string(reply.events[i].cursor)}}, "value",
                                      page->values[i]));
  }
  return json_text_response(
      with_json_member({{"cursor", to_string(page->cursor)}}, "events", json_array_of(events)));
}

response stream_part(std::string text) {
  // The second header keeps nginx from buffering the stream.
  return {200,
          std::move(text),
          std::string(event_stream_type),
          {{"Cache-Control", "no-store"}, {"X-Accel-Buffering", "no"}}};
}

/// One step runs at a time. Responding to the exchange ends the stream.
class event_stream : public std::enable_shared_from_this<event_stream> {
 public:
  event_stream(exchange_ptr call, streamed_response& out, event_poll poll, const guard& door)
      : call_(std::move(call)), out_(out), poll_(std::move(poll)), door_(door) {
    poll_.query.wait_ms = 0;  // the client gets the headers at once
  }

  void poll() {
    poll_.send(*client_, [self = shared_from_this()](const result& r) {
      if (!r) return self->fail(r.error());
      const auto work = [self, r] { self->write(reply_in<durable::poll_reply>(*r)); };
      const auto& call = self->call_;
      r->data.view().size() > inline_json_bytes_max ? post_aside(call, work) : call->post(work);
    });
  }

 private:
  /// A browser reconnects after a stream has ended, but never after an error status.
  void fail(const error& why) const {
    call_->respond(is_retriable(why.code)
                       ? stream_part(": " + std::string(name_of(why.code)) + "\n\n")
                       : answer_of(why));
  }

  void write(const durable::poll_reply& reply) {
    if (reply.is_expired) return call_->respond(cursor_expired(poll_));
    const auto page = poll_.page_of(reply);
    if (!page) return call_->respond(page.error());
    std::string text;
    for (std::size_t i = 0; i < page->values.size(); ++i) {
      text.append("id: ").append(to_string(reply.events[i].cursor));
      text.append("\ndata: ").append(page->values[i]).append("\n\n");
    }
    // Without data, this only moves the client's Last-Event-ID.
    if (reply.events.empty()) text = "id: " + to_string(reply.cursor) + "\n\n";
    poll_.query.after = page->cursor;
    poll_.query.wait_ms = stream_wait_ms;
    out_.write_part(stream_part(std::move(text)), [self = shared_from_this()] {
      if (self->client_->is_gone) return self->call_->respond(stream_part({}));
      self->door_.admit(self->call_, self->poll_.feed->need, [self] { self->poll(); });
    });
  }

  const exchange_ptr call_;
  streamed_response& out_;  ///< the same object as `call_`
  const std::shared_ptr<watcher> client_ = watcher_of(*call_);
  event_poll poll_;
  const guard& door_;
};

bool wants_stream(const request& r) {
  return r.method == "GET" &&
         r.header("Accept").value_or("").find(event_stream_type) != std::string_view::npos;
}

}  // namespace

void serve_events(const exchange_ptr& call, event_feed feed, const guard& door) {
  const auto& r = call->request();
  const auto poll = read_poll(r, std::move(feed));
  if (!poll) return call->respond(poll.error());
  auto* const out = dynamic_cast<streamed_response*>(call.get());
  if (out != nullptr && wants_stream(r)) {
    return std::make_shared<event_stream>(call, *out, *poll, door)->poll();
  }
  const auto client = watcher_of(*call);
  poll->send(*client, respond_to_read<durable::poll_reply>(call, [sent = *poll](const auto& reply) {
    return poll_response(sent, reply);
  }));
}

}  // namespace troupe::http
