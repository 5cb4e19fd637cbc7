// The parts of app_client that wait for a change: wait_until() and watch(). Both loop over polls.
#include <mutex>

#include "actors/callback.hpp"
#include "durable/api/app_client.hpp"
#include "durable/api/retries.hpp"
#include "durable/api/shard_map.hpp"

namespace troupe::durable {

namespace {

/// A node that is partitioned from the leader delays an update by at most this long.
constexpr std::chrono::milliseconds poll_wait{5'000};
/// Added to the wait for the poll's timeout.
constexpr std::chrono::milliseconds poll_transit{2'000};

}  // namespace

/// Repeats one poll until it has an update or fails permanently.
class app_client::poller : public std::enable_shared_from_this<poller> {
 public:
  poller(app_client client, const actor_address& actor) : client_(std::move(client)) {
    query_.actor = actor;
  }
  poller(const poller&) = delete;
  poller& operator=(const poller&) = delete;
  virtual ~poller() = default;

  void poll() {
    const auto left = time_left();
    if (left.count() == 0) return timed_out();
    // The first poll without a cursor only fetches one, so that a retry cannot skip events.
    const auto wait = query_.after ? std::min(left, poll_wait) : std::chrono::milliseconds{0};
    query_.wait_ms = static_cast<std::uint32_t>(wait.count());
    query_options options;
    options.timeout = wait + poll_transit;
    const auto earliest_end = client_.timing_->now() + wait / 2;
    client_.shards_->query(client_.app_, query_.actor, raft::bytes(encode(shard_query(query_))),
                           options, [self = shared_from_this(), earliest_end](const result& r) {
                             self->polled(r, earliest_end);
                           });
  }

 protected:
  /// 0 ends the loop with timed_out().
  [[nodiscard]] virtual std::chrono::milliseconds time_left() = 0;
  virtual void timed_out() = 0;
  virtual void updated(poll_reply reply) = 0;
  virtual void failed(error why) = 0;

  template <class Derived>
  std::shared_ptr<Derived> shared_as() {
    return std::static_pointer_cast<Derived>(shared_from_this());
  }

  app_client client_;
  poll_query query_;

 private:
  void polled(const result& r, std::chrono::milliseconds earliest_end) {
    if (!r) {
      const auto code = r.error().code;
      return is_transient(code) || is_full(code) ? poll_later() : failed(r.error());
    }
    auto reply = decode_reply<poll_reply>(r->data.view());
    if (!reply) return failed(std::move(reply).error());
    if (has_update(query_, *reply)) {
      pauses_.reset();
      return updated(*std::move(reply));
    }
    query_.after = reply->cursor;
    // A node that is stopping does not hold the poll.
    if (client_.timing_->now() < earliest_end) return poll_later();
    pauses_.reset();
    poll();
  }

  void poll_later() {
    client_.timing_->after(std::min(pauses_.next(), time_left()),
                           [self = shared_from_this()] { self->poll(); });
  }

  actors::backoff pauses_{{std::chrono::milliseconds{20}, std::chrono::milliseconds{320}}};
};

class app_client::state_wait final : public poller {
 public:
  state_wait(const app_client& client, const actor_address& actor, encoded_message query,
             std::function<bool(std::string_view)> is_done, std::chrono::milliseconds timeout,
             reading_callback done)
      : poller(client, actor),
        message_(std::move(query)),
        is_done_(std::move(is_done)),
        timeout_(bounded(timeout)),
        deadline_(client.timing_->now() + timeout_),
        done_(std::move(done)) {
    query_.limit = 1;
  }

  void read() {
    client_.run_query(query_.actor, message_, time_left(),
                      [self = shared_as<state_wait>()](outcome<call_reply> r) {
                        r ? self->evaluate(*std::move(r)) : self->failed(std::move(r).error());
                      });
  }

 private:
  void evaluate(call_reply current) {
    bool is_done = false;
    try {
      is_done = is_done_(current.value);
    } catch (const std::exception& e) {
      return failed({error_code::refused, std::string("the predicate threw: ") + e.what(), {}});
    } catch (...) {
      return failed({error_code::refused, "the predicate threw", {}});
    }
    if (is_done) {
      return finish(encoded_reading{std::move(current.value), {to_string(current.cursor)}});
    }
    query_.after = current.cursor;
    query_.revision = current.revision;
    poll();
  }

  std::chrono::milliseconds time_left() override {
    return bounded(deadline_ - client_.timing_->now());
  }
  void timed_out() override {
    failed({error_code::read_timed_out,
            "the condition was not met within " + std::to_string(timeout_.count()) + " ms",
            {}});
  }
  void updated(poll_reply /*reply*/) override { read(); }
  void failed(error why) override { finish(raft::unexpected(std::move(why))); }
  void finish(outcome<encoded_reading> r) {
    actors::call_back(std::exchange(done_, {}), std::move(r));
  }

  encoded_message message_;
  std::function<bool(std::string_view)> is_done_;
  std::chrono::milliseconds timeout_;
  std::chrono::milliseconds deadline_;
  reading_callback done_;
};

class app_client::event_watch final : public poller, public subscription::watch {
 public:
  using callback = std::function<bool(outcome<std::string>, cursor)>;

  event_watch(const app_client& client, const actor_address& actor, callback each)
      : poller(client, actor), each_(std::make_shared<callback>(std::move(each))) {}

  void start(const cursor& from) {
    if (from.text.empty()) return poll();
    auto parsed = parse_cursor(from.text);
    if (!parsed) return failed(std::move(parsed).error());
    query_.after = *parsed;
    poll();
  }

  void cancel() override {
    const std::lock_guard lock(guard_);
    each_ = nullptr;
  }

 private:
  std::chrono::milliseconds time_left() override {
    const std::lock_guard lock(guard_);
    return each_ ? timeout_max : std::chrono::milliseconds{0};
  }
  void timed_out() override {}

  void updated(poll_reply reply) override {
    if (reply.is_expired) {
      return failed({error_code::cursor_expired,
                     "the events after this cursor are no longer available; read the state again "
                     "and watch from the new cursor",
                     {}});
    }
    for (auto& event : reply.events) deliver(std::move(event.value), {to_string(event.cursor)});
    query_.after = reply.cursor;
    poll();
  }

  void failed(error why) override {
    deliver(raft::unexpected(std::move(why)), {query_.after ? to_string(*query_.after) : ""});
    cancel();
  }

  void deliver(outcome<std::string> event, cursor at) {
    const std::lock_guard lock(guard_);
    const auto each = each_;  // the callback may cancel the watch
    if (!each) return;
    actors::call_back([&] {
      if (!(*each)(std::move(event), std::move(at))) each_ = nullptr;
    });
  }

  std::recursive_mutex guard_;  ///< held during a callback, so that cancel() waits for it
  std::shared_ptr<callback> each_;
};

void app_client::wait_until(const actor_address& to, encoded_message query,
                            std::function<bool(std::string_view result)> is_done,
                            std::chrono::milliseconds timeout, reading_callback done) const {
  std::make_shared<state_wait>(*this, to, std::move(query), std::move(is_done), timeout,
                               std::move(done))
      ->read();
}

subscription app_client::watch(
    const actor_address& to, const cursor& from,
    std::function<bool(outcome<std::string> event, cursor at)> each) const {
  auto running = std::make_shared<event_watch>(*this, to, std::move(each));
  running->start(from);
  return subscription(std::move(running));
}

}  // namespace troupe::durable
