#include "http/actors/event_feed.hpp"

#include <algorithm>
#include <chrono>

#include "actors/links/backoff.hpp"
#include "durable/encoding/json.hpp"
#include "http/access/guard.hpp"
#include "http/actors/actor_calls.hpp"
#include "http/actors/event_page.hpp"
#include "http/wire/paced_response.hpp"
#include "http/wire/server_sent_events.hpp"
#include "http/wire/streamed_response.hpp"

namespace troupe::http {

namespace {

constexpr std::uint32_t poll_wait_ms_default = 30'000;
/// An idle stream writes this often, which keeps proxies from closing it and detects a lost client.
constexpr std::uint32_t stream_wait_ms = 15'000;
/// In a batch, the SDKs also detect a frozen node by it.
constexpr std::uint32_t batched_stream_wait_ms = 10'000;
/// hosted_app ends a wait this long before the timeout.
constexpr std::chrono::seconds poll_margin{1};
/// Every watcher may hold a reply of this size at the same time, outside the memory budget.
constexpr std::size_t small_reply_bytes_max = 8U << 10U;

struct event_poll {
  event_feed feed;
  durable::poll_query query;
  std::chrono::milliseconds timeout;  ///< in addition to the wait

  /// Returns a function that ends the wait. It is empty if the poll does not wait.
  // NOLINTNEXTLINE(modernize-use-nodiscard): a caller need not be able to end the wait.
  std::function<void()> send(const std::string& caller, completion done) const {
    return feed.poll(caller, query,
                     {.timeout = std::chrono::milliseconds(query.wait_ms) + poll_margin + timeout},
                     std::move(done));
  }
  [[nodiscard]] response cursor_expired() const {
    return answer_of(
        {error_code::cursor_expired,
         "events after this cursor are no longer stored; " + std::string(feed.recovery),
         {}});
  }
};

or_refusal<event_poll> read_poll(const request& r, event_feed feed) {
  const auto given = parameters_of_read(r);
  if (!given) return raft::unexpected(given.error());
  const auto& query = given->query;
  const auto limit = read_page_limit(query);
  if (!limit) return raft::unexpected(limit.error());
  const auto wait_ms =
      read_number(query, "wait_ms", 0, durable::poll_wait_ms_max, poll_wait_ms_default);
  if (!wait_ms) return raft::unexpected(wait_ms.error());

  durable::poll_query first{.actor = feed.actor, .limit = *limit};
  // A browser reconnects to the same URL, so the header is newer than the parameter.
  const auto last_seen = r.header("Last-Event-ID");
  if (const auto text = last_seen ? last_seen : query.values.find("cursor")) {
    const auto cursor = durable::parse_cursor(*text);
    if (!cursor) return raft::unexpected(answer_of(cursor.error()));
    first.after = *cursor;
    first.wait_ms = static_cast<std::uint32_t>(std::min<std::uint64_t>(*wait_ms, wait_max.count()));
  }
  return event_poll{std::move(feed), std::move(first), query.timeout};
}

/// One long poll or stream: poll, check the permission, convert, reserve memory, write. One step
/// runs at a time, on the connection's strand unless it says otherwise. Responding ends the watch.
///
/// One event may wake every watcher. A watcher that cannot write its reply at once needs a turn.
/// Until it has one it keeps only its cursor, and then it reads the events again.
class event_watcher : public std::enable_shared_from_this<event_watcher> {
 public:
  /// `paced` and `stream` live as long as `call`. `stream` is null for a long poll.
  event_watcher(exchange_ptr call, paced_response& paced, streamed_response* stream,
                event_poll poll, const guard& door)
      : call_(std::move(call)),
        paced_(paced),
        stream_(stream),
        poll_(std::move(poll)),
        door_(door) {}

  void start() {
    call_->on_disconnect([weak = weak_from_this()] {
      if (const auto self = weak.lock()) self->disconnected();
    });
    if (stream_ != nullptr) poll_.query.wait_ms = 0;  // the client gets the headers at once
    poll();
    is_rejected_ = poll_.query.wait_ms != 0 && !cancel_poll_;
  }

 private:
  using clock = std::chrono::steady_clock;

  /// A cancelled poll completes as usual.
  void disconnected() {
    is_gone_ = true;
    if (cancel_poll_) cancel_poll_();
    if (ticket_ && paced_.turns().cancel(*ticket_)) give_up();
  }

  void give_up() const {
    call_->respond(answer_of({error_code::overloaded, "the client stopped waiting", {}}));
  }

  void poll() {
    cancel_poll_ = poll_.send(call_->user(),
                              [self = shared_from_this()](const result& r) { self->polled(r); });
    if (is_gone_ && cancel_poll_) cancel_poll_();
  }

  /// On any thread.
  void polled(const result& r) {
    const auto self = shared_from_this();
    if (!r) return call_->post([self, why = r.error()] { self->failed(why); });
    if (r->data.size() > small_reply_bytes_max && !take_turn()) {
      if (const auto reply = durable::decode_reply<durable::poll_reply>(r->data.view())) {
        return call_->post([self, from = start_of(*reply)] { self->wait_for_turn(from); });
      }
    }
    call_->post([self, received = *r] { self->receive(received); });
  }

  /// Not the poll's cursor, which may have expired while it waited.
  static durable::event_cursor start_of(const durable::poll_reply& reply) {
    if (reply.events.empty()) return reply.cursor;
    auto before = reply.events.front().cursor;
    --before.event;
    return before;
  }

  bool take_turn() {
    if (!turn_) turn_ = paced_.turns().try_take(paced_.tenant());
    return turn_ != nullptr;
  }

  void wait_for_turn(const durable::event_cursor& from) {
    if (is_gone_) return give_up();
    poll_.query.after = from;
    poll_.query.wait_ms = 0;
    auto poll_again = [self = shared_from_this()](turn_queue::turn granted) {
      self->call_->post([self, granted = std::move(granted)]() mutable {
        self->turn_ = std::move(granted);
        self->poll();
      });
    };
    ticket_ = paced_.turns().wait(std::move(poll_again), paced_.tenant());
  }

  void failed(const error& why) {
    turn_ = nullptr;
    if (why.code != error_code::overloaded || is_rejected_) return call_->respond(answer_of(why));
    if (stream_ == nullptr) {
      const auto left = std::chrono::ceil<std::chrono::milliseconds>(wait_end_ - clock::now());
      if (left + poll_.timeout <= std::chrono::milliseconds::zero()) {
        const auto& after = poll_.query.after;
        return call_->respond(after ? as_long_poll({{}, *after}) : answer_of(why));
      }
      poll_.query.wait_ms = static_cast<std::uint32_t>(std::max<std::int64_t>(left.count(), 0));
    } else if (is_batched_ && clock::now() >= last_write_ + std::chrono::seconds{1}) {
      poll_.query.wait_ms = 0;  // which the limit on waiting polls does not reject
    }
    try_again([](event_watcher& self) { self.poll(); });
  }

  void try_again(std::function<void(event_watcher&)> step) {
    if (is_gone_) return give_up();
    paced_.post_after(pauses_.next(),
                      [self = shared_from_this(), step = std::move(step)] { step(*self); });
  }

  /// After the read, so that no event which follows a revocation passes.
  void receive(const troupe::response& received) {
    if (call_->user().empty()) return convert(received);
    door_.admit(call_, poll_.feed.need,
                [self = shared_from_this(), received] { self->convert(received); });
  }

  void convert(const troupe::response& received) {
    if (turn_) return convert_on_worker(received);
    const auto reply = reply_in<durable::poll_reply>(received);
    if (reply.is_expired) return call_->respond(poll_.cursor_expired());
    // Default fields can make the JSON of a small reply large.
    if (const auto page = event_page_of(poll_.feed, reply, inline_json_bytes_max); !page.has_more) {
      auto out = response_for(page);
      if (paced_.reserve(out.body.size())) return write(std::move(out), page.cursor);
    }
    take_turn() ? convert_on_worker(received) : wait_for_turn(start_of(reply));
  }

  void convert_on_worker(const troupe::response& received) {
    auto work = [self = shared_from_this(), received] {
      const auto reply = reply_in<durable::poll_reply>(received);
      if (reply.is_expired) return self->call_->respond(self->poll_.cursor_expired());
      const auto page = event_page_of(self->poll_.feed, reply, durable::json_output_bytes_max);
      self->unsent_ = self->response_for(page);
      self->call_->post([self, next = page.cursor] { self->write_unsent(next); });
    };
    if (dynamic_cast<answers_aside&>(*call_).try_post_aside(std::move(work))) return;
    try_again([received](event_watcher& self) { self.convert_on_worker(received); });
  }

  [[nodiscard]] response response_for(const event_page& page) const {
    return stream_ != nullptr && !is_batched_ ? as_stream_part(page) : as_long_poll(page);
  }

  void write_unsent(const durable::event_cursor& next) {
    if (paced_.reserve(unsent_.body.size())) return write(std::exchange(unsent_, {}), next);
    try_again([next](event_watcher& self) { self.write_unsent(next); });
  }

  void write(response out, const durable::event_cursor& next) {
    turn_ = nullptr;
    if (stream_ == nullptr || out.status != 200) return call_->respond(std::move(out));
    pauses_.reset();
    last_write_ = clock::now();
    poll_.query.after = next;
    poll_.query.wait_ms = is_batched_ ? batched_stream_wait_ms : stream_wait_ms;
    stream_->write_part(std::move(out), [self = shared_from_this()] {
      self->is_gone_ ? self->give_up() : self->poll();
    });
  }

  const exchange_ptr call_;
  paced_response& paced_;
  streamed_response* const stream_;
  event_poll poll_;
  const guard& door_;
  const bool is_batched_ = dynamic_cast<batched_call*>(call_.get()) != nullptr;
  /// Of a long poll.
  const clock::time_point wait_end_ = clock::now() + std::chrono::milliseconds(poll_.query.wait_ms);
  clock::time_point last_write_;
  bool is_rejected_ = false;  ///< a new long poll that no other wait gives way to
  bool is_gone_ = false;
  std::function<void()> cancel_poll_;
  std::optional<turn_queue::ticket> ticket_;
  turn_queue::turn turn_;
  response unsent_;  ///< only with a turn
  actors::backoff pauses_{{std::chrono::milliseconds{10}, std::chrono::milliseconds{1'000}}};
};

}  // namespace

void serve_events(const exchange_ptr& call, event_feed feed, const guard& door) {
  auto poll = read_poll(call->request(), std::move(feed));
  if (!poll) return call->respond(poll.error());
  if (auto* const line = dynamic_cast<batched_call*>(call.get())) {
    if (line->pacing == nullptr) {
      return call->respond(invalid_argument("watch: needs a connection"));
    }
    return std::make_shared<event_watcher>(call, *line->pacing, line->pages, *std::move(poll), door)
        ->start();
  }
  if (auto* const paced = dynamic_cast<paced_response*>(call.get())) {
    auto* const stream = asks_for_event_stream(call->request())
                             ? dynamic_cast<streamed_response*>(call.get())
                             : nullptr;
    return std::make_shared<event_watcher>(call, *paced, stream, *std::move(poll), door)->start();
  }
  // Without a connection there is nothing to wait for.
  poll->send(call->user(),
             respond_to_read<durable::poll_reply>(call, [sent = *poll](const auto& reply) {
               if (reply.is_expired) return sent.cursor_expired();
               return as_long_poll(event_page_of(sent.feed, reply, durable::json_output_bytes_max));
             }));
}

}  // namespace troupe::http
