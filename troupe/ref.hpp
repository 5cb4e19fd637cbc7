// ref: a typed handle for calling and watching one durable actor, from a node or a client.
// Independent of CAF; caf.hpp offers it as a typed actor.
//
// Callbacks run on any thread and must not block. An exception from one is logged and ignored. Do
// not wait for a future in a callback or a handler.
#pragma once

#include <chrono>
#include <functional>
#include <future>
#include <memory>
#include <string>
#include <utility>

#include "actors/watched_future.hpp"
#include "durable/api/any_duration.hpp"
#include "durable/api/app_client.hpp"
#include "durable/api/handler_traits.hpp"
#include "durable/encoding/value_codec.hpp"
#include "troupe/call.hpp"
#include "troupe/outcome.hpp"

namespace troupe {

/// Cheap to copy and thread-safe. Creating one sends nothing: every actor exists, with default
/// fields until its first command.
template <class Actor>
class ref {
 public:
  /// The handler's return type without outcome<>.
  template <class Message>
  using result_of = durable::result_t<Actor, Message>;
  /// Whether the message's handler is a query, and not a command.
  template <class Message>
  static constexpr bool is_query = durable::is_query<Actor, Message>;
  template <class T>
  using callback = std::function<void(outcome<T>)>;

  /// The key is 1 to 256 bytes of UTF-8.
  ref(client& through, const std::string& app, std::string key)
      : ref(durable::connect(through, app), std::move(key)) {}
  ref(node& through, const std::string& app, std::string key)
      : ref(durable::connect(through, app), std::move(key)) {}
  /// Internal.
  ref(std::shared_ptr<durable::app_client> through, std::string key)
      : app_(std::move(through)), address_{std::string(Actor::troupe_name()), std::move(key)} {}

  [[nodiscard]] const std::string& key() const { return address_.key; }

  /// Sends a command or a linearizable query, and retries until it has a result or the timeout
  /// passes. A command takes effect at most once. Errors:
  ///   refused            the handler rejected the message or threw; nothing was changed
  ///   invalid_argument   the app has no such actor type, message or field, or the key is invalid
  ///   unknown_group      the app or the key's tenant does not exist; see app::shard_per_tenant()
  ///   outcome_unknown    the command may have taken effect; see call_options::idempotency_key
  /// After any other error the command did not take effect.
  template <class Message>
  void call(const Message& message, const call_options& options,
            callback<result_of<Message>> done) const {
    send(message, options, [done = std::move(done)](outcome<durable::encoded_reading> r) {
      if (!r) return done(raft::unexpected(std::move(r).error()));
      auto value = durable::decode_value<result_of<Message>>(r->value);
      if (value || is_query<Message>) return done(std::move(value));
      done(raft::unexpected(
          error{error_code::outcome_unknown,
                "the command was applied, but its result cannot be read: " + value.error().message,
                {}}));
    });
  }
  template <class Message>
  [[nodiscard]] std::future<outcome<result_of<Message>>> call(
      const Message& message, const call_options& options = {}) const {
    return future_of<result_of<Message>>([&](const auto& done) { call(message, options, done); });
  }

  /// Like call() for a query, but also returns the cursor from which to watch for later events.
  template <class Query>
  void read(const Query& query, const call_options& options,
            callback<reading<result_of<Query>>> done) const {
    check_query<Query>();
    send(query, options, [done = std::move(done)](outcome<durable::encoded_reading> r) {
      if (!r) return done(raft::unexpected(std::move(r).error()));
      auto value = durable::decode_value<result_of<Query>>(r->value);
      if (!value) return done(raft::unexpected(std::move(value).error()));
      done(reading<result_of<Query>>{*std::move(value), std::move(r->at)});
    });
  }
  template <class Query>
  [[nodiscard]] std::future<outcome<reading<result_of<Query>>>> read(
      const Query& query, const call_options& options = {}) const {
    return future_of<reading<result_of<Query>>>(
        [&](const auto& done) { read(query, options, done); });
  }

  /// Runs the query now and after each change of the actor, until `is_done(result)`, and returns
  /// that result. It may miss a state that lasts only briefly. Errors: read_timed_out after
  /// `timeout`, refused if `is_done` throws, and those of call().
  template <class Query, class Predicate>
  void wait_until(const Query& query, Predicate is_done, durable::any_duration timeout,
                  callback<result_of<Query>> done) const {
    check_query<Query>();
    app_->wait_until(
        address_, encode(query),
        [is_done = std::move(is_done)](std::string_view bytes) mutable -> bool {
          const auto value = durable::decode_value<result_of<Query>>(bytes);
          return !value || is_done(*value);
        },
        timeout.clamped,
        [done = std::move(done)](outcome<durable::encoded_reading> r) {
          if (!r) return done(raft::unexpected(std::move(r).error()));
          done(durable::decode_value<result_of<Query>>(r->value));
        });
  }
  template <class Query, class Predicate>
  [[nodiscard]] std::future<outcome<result_of<Query>>> wait_until(
      const Query& query, Predicate is_done, durable::any_duration timeout) const {
    return future_of<result_of<Query>>(
        [&](const auto& done) { wait_until(query, std::move(is_done), timeout, done); });
  }

  /// Calls `each(outcome<Actor::event>, cursor)` for every event after `from`, in order and one at
  /// a time, through any failover. Store the cursor to continue after a restart. An error is the
  /// last call: cursor_expired (read() again and watch from there), invalid_argument or
  /// shutting_down.
  template <class Callback>
  [[nodiscard]] subscription watch(const cursor& from, Callback each) const {
    using event = durable::event_t<Actor>;
    static_assert(!std::is_void_v<event>, "troupe: add `using event = ...;` to the actor");
    return app_->watch(
        address_, from,
        [each = std::move(each)](outcome<std::string> bytes, const cursor& at) mutable {
          auto decoded = bytes ? durable::decode_value<event>(*bytes)
                               : outcome<event>(raft::unexpected(bytes.error()));
          const bool continues = decoded.has_value();
          each(std::move(decoded), at);
          return continues;
        });
  }

 protected:
  /// For any start of a workflow's run. Returns whether a run has begun. Below feature level 8 the
  /// response to a plain start has no value, which counts as true.
  [[nodiscard]] std::future<outcome<bool>> call_start(const durable::encoded_message& sent,
                                                      const call_options& options) const {
    return future_of<bool>([&](const auto& done) {
      app_->call(address_, sent, options, [done](outcome<durable::encoded_reading> r) {
        if (!r) return done(raft::unexpected(std::move(r).error()));
        done(outcome<bool>(r->value != durable::encode_value(false)));
      });
    });
  }

  template <class Message>
  static durable::encoded_message encode(const Message& message) {
    static_assert(
        durable::in_api<Actor, Message>,
        "troupe: add this message to the actor's `api` list, so that clients may call it");
    auto encoded = durable::encode_message(durable::type_of<Message>(), std::addressof(message));
    encoded.name = durable::handler_name<Actor, Message>;
    return encoded;
  }

 private:
  template <class Query>
  static void check_query() {
    static_assert(durable::is_query<Actor, Query>,
                  "troupe: pass a query, whose handler is on(const troupe::context&, Query) const");
  }

  template <class Message>
  void send(const Message& message, const call_options& options,
            durable::reading_callback done) const {
    if constexpr (durable::is_query<Actor, Message>) {
      app_->query(address_, encode(message), options, std::move(done));
    } else {
      app_->call(address_, encode(message), options, std::move(done));
    }
  }

  template <class T, class Start>
  static std::future<outcome<T>> future_of(const Start& start) {
    return watched_future::of<outcome<T>>(start);
  }

  std::shared_ptr<durable::app_client> app_;
  durable::actor_address address_;
};

}  // namespace troupe
