// context: what a durable actor's handler can do besides changing its own fields. All of it commits
// together with those fields, or not at all. Independent of where the actor runs.
//
// A function that is given a bad argument throws, which fails the handler with an error that names
// the argument. Let such exceptions pass.
#pragma once

#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "durable/api/any_duration.hpp"
#include "durable/api/handler_traits.hpp"
#include "durable/api/table_rows.hpp"
#include "durable/app_definition.hpp"
#include "durable/protocol.hpp"
#include "troupe/outcome.hpp"

namespace troupe {

/// Ordered rows that belong to one actor, for state that is too large for its fields. A key has at
/// most 1,024 bytes and a value at most 1 MiB. Valid only during the handler.
template <class V>
class table_view {
 public:
  explicit table_view(durable::table_rows rows) : rows_(std::move(rows)) {}

  [[nodiscard]] std::optional<V> get(std::string_view key) const {
    std::optional<V> value = V();
    if (!rows_.get(key, std::addressof(*value))) value.reset();
    return value;
  }
  /// Visits the rows from the key `from` on, in byte order, until `visit` returns false.
  void scan(std::string_view from,
            const std::function<bool(std::string_view key, const V& value)>& visit) const {
    V value = V();
    rows_.scan(from, false, std::addressof(value),
               [&](std::string_view key) { return visit(key, value); });
  }
  /// Visits the rows before the key `before`, or all rows if it is empty, from the last one down.
  void scan_reverse(std::string_view before,
                    const std::function<bool(std::string_view key, const V& value)>& visit) const {
    V value = V();
    rows_.scan(before, true, std::addressof(value),
               [&](std::string_view key) { return visit(key, value); });
  }
  /// The number of rows, without reading them.
  [[nodiscard]] std::uint64_t count() const { return rows_.count(); }

 protected:
  durable::table_rows rows_;
};

/// A table that the handler may change, also during a scan. Reads see its own writes.
template <class V>
class table : public table_view<V> {
 public:
  using table_view<V>::table_view;

  void put(std::string_view key, const V& value) { this->rows_.put(key, std::addressof(value)); }
  void erase(std::string_view key) { this->rows_.erase(key); }
  /// Erases all rows in constant time. The table keeps its row type.
  void clear() { this->rows_.clear(); }
};

/// Valid only during the handler. A query gets it as const, and so cannot change anything.
class context {
 public:
  /// Internal.
  context(const durable::app_definition& app, const durable::actor_definition& actor,
          durable::context_backend& backend, const void* instance)
      : app_(app), actor_(actor), backend_(backend), instance_(instance) {}
  context(const context&) = delete;
  context& operator=(const context&) = delete;

  [[nodiscard]] const std::string& key() const { return backend_.key(); }
  /// The part of key() before the type's shard separator, or all of it if it has none. Empty if the
  /// type has no separator. With app::shard_per_tenant(), it is the key of the actor's group.
  [[nodiscard]] std::string tenant() const {
    return key().substr(0, key().find(actor_.shard_separator));
  }
  /// Cluster time: the same on all replicas, and constant during the handler.
  [[nodiscard]] time_point now() const {
    return time_point(std::chrono::milliseconds(backend_.now_ms()));
  }
  /// The account that called, or empty.
  [[nodiscard]] const std::string& caller() const { return backend_.caller(); }
  /// The `type` and `key` of the actor that sent this message, request or response. Nullopt for a
  /// client's call, a timer, an effect's result and a start message.
  [[nodiscard]] std::optional<durable::actor_address> sender() const;
  /// The app's active version. Use a new field, message or rule only from its version on.
  [[nodiscard]] std::uint32_t version() const { return backend_.version(); }
  /// The same sequence on all replicas. It is predictable: do not use it for secrets.
  std::uint64_t random() { return backend_.random(); }
  /// Prints a line in the leader's log, even if the handler then fails. It is never printed twice,
  /// but a failover may lose it. At most 100 lines of 1,024 bytes. A query has no log(): it runs
  /// only once, so it prints directly.
  void log(std::string_view text) { backend_.log(text); }

  /// Sends a message to an actor of this app. It is handled exactly once, and in order for each
  /// sender and receiver. If the receiver rejects it, it becomes a dead letter.
  ///
  /// It does not yield: one commit runs up to 256 handlers in a row. To let other calls run between
  /// the parts of a long job, use send_after().
  template <class Actor, class Message>
  void send(std::string_view key, const Message& message) {
    check_receiver<Actor, Message>();
    post(durable::type_of<Actor>(), key, durable::type_of<Message>(), &message, false);
  }
  /// Like send() with a workflow's input, but replaces a run that has ended, as ref::start_again()
  /// does. Use it for a key that recurs, such as that of a nightly job.
  template <class Workflow, class Input>
  void start_again(std::string_view key, const Input& input) {
    check_receiver<Workflow, Input>();
    post_start_again(durable::type_of<Workflow>(), key, durable::type_of<Input>(), &input);
  }
  /// Like send(), after this delay. It cannot be cancelled, and arrives even if this actor is
  /// destroyed meanwhile.
  template <class Actor, class Message>
  void send_after(std::string_view key, durable::any_duration delay, const Message& message) {
    check_receiver<Actor, Message>();
    post(durable::type_of<Actor>(), key, durable::type_of<Message>(), &message, false, &delay);
  }
  /// Like send(), but this actor receives exactly one response_of<T> with the returned ID, where T
  /// is the receiver's result type. It must list that response in `internal`.
  template <class Actor, class Message>
  request_id request(std::string_view key, const Message& message) {
    check_receiver<Actor, Message>();
    return post(durable::type_of<Actor>(), key, durable::type_of<Message>(), &message, true);
  }
  /// The same with a deadline. If no response has come after `timeout`, the one response is the
  /// error outcome_unknown. The receiver may still handle the request.
  template <class Actor, class Message>
  request_id request(std::string_view key, const Message& message, durable::any_duration timeout) {
    check_receiver<Actor, Message>();
    return post(durable::type_of<Actor>(), key, durable::type_of<Message>(), &message, true,
                &timeout);
  }

  /// Sends a message to this actor at that time, exactly once. Replaces its timer of the same name.
  /// A time after the year 9999, such as hours::max() from now, is the end of that year.
  template <class Message>
  void set_timer(std::string_view name, time_point due, const Message& message) {
    start_timer(name, due, durable::type_of<Message>(), &message);
  }
  template <class Message, durable::whole_milliseconds Duration>
  void set_timer(std::string_view name, std::chrono::sys_time<Duration> due,
                 const Message& message) {
    const time_point exact(in_milliseconds(due.time_since_epoch()));
    start_timer(name, exact, durable::type_of<Message>(), &message);
  }
  template <class Message>
  void set_timer(std::string_view name, durable::any_duration delay, const Message& message) {
    set_timer(name, after(delay), message);
  }
  /// Like set_timer(), but again after each interval until it is cancelled or replaced, also if a
  /// run fails. It does not drift. The runs that were missed in an outage become one.
  template <class Message>
  void set_repeating_timer(std::string_view name, durable::any_duration interval,
                           const Message& message) {
    repeat(name, "every " + std::to_string(interval.clamped.count()) + " ms",
           durable::type_of<Message>(), &message);
  }
  /// The same at the times of a cron expression with five fields, in UTC, such as "0 3 * * mon".
  template <class Message>
  void set_repeating_timer(std::string_view name, std::string_view cron, const Message& message) {
    repeat(name, "cron " + std::string(cron), durable::type_of<Message>(), &message);
  }
  /// Does nothing if there is no such timer.
  void cancel_timer(std::string_view name);

  /// Runs the app's effect handler for this request after the commit, at least once. If this actor
  /// lists response_of<T> for the effect's result type T, it receives exactly one.
  template <class Request>
  request_id effect(const Request& request) {
    return start_effect(durable::type_of<Request>(), &request);
  }

  /// Ends a pending effect of this actor: no further attempt starts, but one may be running or have
  /// run. The effect's response is the error outcome_unknown. Does nothing if the effect has ended.
  void cancel_effect(request_id id) { backend_.cancel_effect(id); }

  /// Sends an event to this actor's watchers. Its type must be the actor's `event`.
  template <class Event>
  void publish(const Event& event) {
    add_event(durable::type_of<Event>(), &event);
  }

  /// The first put() fixes V for this actor's table. Like a field's type, V may then only gain or
  /// retire fields; an access with any other type fails the handler.
  template <class V>
  [[nodiscard]] troupe::table<V> table(std::string_view name) {
    return troupe::table<V>({backend_, name, durable::row_type_of<V>()});
  }
  template <class V>
  [[nodiscard]] table_view<V> table(std::string_view name) const {
    return table_view<V>({backend_, name, durable::row_type_of<V>()});
  }

  /// Deletes the actor's fields, tables and timers when the handler returns. That includes what it
  /// writes after this call, which gets a warning in the log. Messages and effects stay, and
  /// events until the key has another actor.
  void destroy();

  /// Internal: a field that got a value other than its default after destroy(); otherwise empty.
  [[nodiscard]] std::string field_set_after_destroy() const;
  /// Internal: for what is built on actors, such as workflows.
  [[nodiscard]] durable::context_backend& backend() const { return backend_; }
  [[nodiscard]] const durable::app_definition& app_definition() const { return app_; }
  [[nodiscard]] const durable::actor_definition& actor_definition() const { return actor_; }

 private:
  template <class Actor, class Message>
  static void check_receiver() {
    static_assert(durable::accepts<Actor, Message>,
                  "troupe: add this message to the receiver's `api` or `internal` list");
    static_assert(!durable::is_instance<Message, response_of>,
                  "troupe: return the value from the handler instead of sending a response_of<T>");
  }
  [[nodiscard]] std::chrono::milliseconds in_milliseconds(durable::any_duration given) const;
  [[nodiscard]] time_point after(durable::any_duration delay) const;
  request_id post(const durable::type_info& actor, std::string_view key,
                  const durable::type_info& type, const void* message, bool wants_response,
                  const durable::any_duration* delay_or_timeout = nullptr);
  void post_start_again(const durable::type_info& workflow, std::string_view key,
                        const durable::type_info& type, const void* input);
  void repeat(std::string_view name, std::string schedule, const durable::type_info& type,
              const void* message);
  void start_timer(std::string_view name, time_point due, const durable::type_info& type,
                   const void* message);
  request_id start_effect(const durable::type_info& type, const void* request);
  void add_event(const durable::type_info& type, const void* event);

  const durable::app_definition& app_;
  const durable::actor_definition& actor_;
  durable::context_backend& backend_;
  const void* instance_;
  std::vector<std::string> fields_at_destroy_;  ///< encoded; empty before destroy()
};

}  // namespace troupe
