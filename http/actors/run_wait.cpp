#include "http/actors/run_wait.hpp"

#include <algorithm>
#include <utility>

#include "durable/encoding/value_codec.hpp"
#include "durable/workflow/messages.hpp"
#include "http/access/guard.hpp"
#include "http/actors/actor_path.hpp"

namespace troupe::http {
namespace {

/// hosted_app ends a wait this long before the timeout.
constexpr std::chrono::seconds run_poll_margin{1};

/// Both a run's status and its events have the field `phase`.
bool shows_end(std::string_view value) {
  const auto event = durable::decode_value<durable::run_event>(value);
  return event && durable::run_phase::is_final(event->phase);
}

/// Whether the status was read from a state that has all events before `seen`.
bool is_read_after(const result& status, const durable::event_cursor& seen) {
  if (!status) return false;
  const auto read = reply_in<durable::call_reply>(*status).cursor;
  return read.epoch == seen.epoch && read.history == seen.history && read.event >= seen.event;
}

/// Query, poll until an event shows the end, query again. Used only on the connection's strand.
class run_waiter : public std::enable_shared_from_this<run_waiter> {
 public:
  run_waiter(exchange_ptr call, app_ptr app, durable::actor_query status, query_options options,
             std::chrono::seconds wait, const guard& door, completion done)
      : call_(std::move(call)),
        app_(std::move(app)),
        status_(std::move(status)),
        options_(options),
        wait_end_(clock::now() + wait),
        door_(door),
        done_(std::move(done)) {}

  void start() {
    call_->on_disconnect([weak = weak_from_this()] {
      const auto self = weak.lock();
      if (!self) return;
      self->wait_end_ = {};
      if (self->cancel_poll_) self->cancel_poll_();
    });
    query();
  }

 private:
  using clock = std::chrono::steady_clock;

  completion continue_with(void (run_waiter::*step)(const result&)) {
    return [self = shared_from_this(), step](result r) {
      self->call_->post([self, step, r = std::move(r)] { (*self.*step)(r); });
    };
  }

  [[nodiscard]] std::chrono::milliseconds time_left() const {
    return std::chrono::ceil<std::chrono::milliseconds>(wait_end_ - clock::now());
  }

  void query() {
    app_->query(app_->shard_of(status_.actor), status_, options_,
                continue_with(&run_waiter::queried));
  }

  /// A linearizable poll has shown that the run ended after the first query. So a state with that
  /// event, in the same epoch, is newer than every write or restore that preceded the request, and
  /// needs no read barrier.
  void query_locally() {
    app_->query(app_->shard_of(status_.actor), status_, {options_.timeout, consistency::local},
                continue_with(&run_waiter::queried_locally));
  }

  void queried_locally(const result& r) { is_read_after(r, ended_at_) ? queried(r) : query(); }

  void queried(const result& r) {
    if (!r || time_left().count() <= 0) return finish(r);
    const auto reply = reply_in<durable::call_reply>(*r);
    const bool is_deleted = has_existed_ && reply.revision == 0;
    if (reply.failure.code != error_code::ok || is_deleted || shows_end(reply.value)) {
      return finish(r);
    }
    has_existed_ = reply.revision != 0;
    poll(reply.cursor);
  }

  void poll(const durable::event_cursor& after) {
    const auto left = std::max(time_left(), std::chrono::milliseconds{1});
    has_waited_ = true;
    cancel_poll_ = app_->poll(call_->user(),
                              {.actor = status_.actor,
                               .after = after,
                               .wait_ms = static_cast<std::uint32_t>(left.count())},
                              {.timeout = left + run_poll_margin + options_.timeout},
                              continue_with(&run_waiter::polled));
  }

  void polled(const result& r) {
    cancel_poll_ = {};
    if (!r) return done_(r);
    const auto reply = reply_in<durable::poll_reply>(*r);
    has_existed_ = has_existed_ || !reply.events.empty();
    // The time is over, the wait has given way to another, or the node is stopping.
    if (reply.events.empty() && !reply.is_expired) wait_end_ = std::min(wait_end_, clock::now());
    const auto ends = [](const durable::published_event& one) { return shows_end(one.value); };
    if (std::ranges::any_of(reply.events, ends)) {
      ended_at_ = reply.cursor;
      return query_locally();
    }
    if (reply.is_expired || time_left().count() <= 0) return query();
    poll(reply.cursor);
  }

  /// The permission is checked after the read, so that no result that follows a revocation passes.
  void finish(const result& r) {
    if (!has_waited_ || call_->user().empty()) return done_(r);
    door_.admit(call_, need_of_call(true), [self = shared_from_this(), r] { self->done_(r); });
  }

  const exchange_ptr call_;
  const app_ptr app_;
  const durable::actor_query status_;
  const query_options options_;
  clock::time_point wait_end_;
  const guard& door_;
  const completion done_;
  std::function<void()> cancel_poll_;
  durable::event_cursor ended_at_;
  bool has_existed_ = false;
  bool has_waited_ = false;
};

}  // namespace

or_refusal<std::optional<std::chrono::seconds>> read_run_wait(const request& r) {
  const auto text = preference_in(r, "wait");
  if (!text) return std::optional<std::chrono::seconds>();
  if (text->empty() || text->find_first_not_of("0123456789") != std::string_view::npos) {
    return malformed_part("Prefer: wait is not a whole number of seconds");
  }
  constexpr std::uint64_t seconds_max = wait_max / std::chrono::seconds{1};
  return std::optional(
      std::chrono::seconds(parse_number(*text, 0, seconds_max).value_or(seconds_max)));
}

void wait_for_run(const exchange_ptr& call, const app_ptr& app, durable::actor_query status,
                  const query_options& options, std::chrono::seconds wait, const guard& door,
                  completion done) {
  std::make_shared<run_waiter>(call, app, std::move(status), options, wait, door, std::move(done))
      ->start();
}

}  // namespace troupe::http
