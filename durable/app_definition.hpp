// app_definition: an app without its C++ types: actor types, handlers from bytes to bytes, effects
// and the schema. troupe::app builds it and a shard runs it. Independent of how rows are stored.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <vector>

#include "codec/feature.hpp"
#include "durable/effect_options.hpp"
#include "durable/encoding/row_type.hpp"
#include "durable/encoding/schema.hpp"
#include "durable/encoding/value_codec.hpp"
#include "raft/expected.hpp"
#include "troupe/error.hpp"

namespace troupe {
class context;
struct attempt;
}  // namespace troupe

namespace troupe::durable {

/// Of an actor's key, a timer's name, a table's name and an idempotency key.
inline constexpr std::size_t key_bytes_max = 256;
inline constexpr std::size_t row_key_bytes_max = 1024;

struct actor_address;
struct work_item;

/// The message of the error for using `what` below the level of the feature that it needs.
std::string needs_level_message(codec::feature missing, std::string_view what);

/// Accepts 1 to key_bytes_max bytes of UTF-8. Error: invalid_argument, starting with `what`.
[[nodiscard]] error check_key(std::string_view what, std::string_view key);

/// An encoded value, or a rejection.
using encoded_outcome = raft::expected<std::string, error>;

/// Thrown through a handler that breaks a rule or a limit. A context_backend throws it too.
class handler_failure : public std::runtime_error {
 public:
  handler_failure(error_code code, const std::string& message)
      : std::runtime_error(message), code_(code) {}
  [[nodiscard]] error_code code() const { return code_; }

 private:
  error_code code_;
};

struct actor_deleter {
  void (*destroy)(void* actor) = nullptr;
  void operator()(void* actor) const { destroy(actor); }
};
using actor_object = std::unique_ptr<void, actor_deleter>;

/// The C++ object that decoding an actor's state gives.
struct decoded_actor {
  actor_object object{};
  std::size_t memory_bytes = 0;  ///< an estimate
};

/// The signal of a call that also starts a run; see encoding/start_signal.hpp.
struct first_signal {
  std::string_view name{};  ///< empty if there is none
  std::string_view message{};
};

struct handler_input {
  /// The actor's encoded state; empty if the actor does not exist.
  std::string_view state{};
  /// The encoded message, or the value of a successful response.
  std::string_view message{};
  /// For a response handler: the ID that request() or effect() returned, and the error, if any.
  std::uint64_t request_id = 0;
  error failure{};
  /// The version that stored the state, if it is older than the active one; otherwise 0. The
  /// actor's migrate() then runs first, with the same backend, also before a query.
  std::uint32_t migrate_from = 0;
  bool has_thrown = false;  ///< see work_item::has_thrown()
  first_signal signal{};
  bool reuses_key = false;  ///< of a start: it replaces a run that has ended
};

struct handler_output {
  std::string response;  ///< encoded_nothing for void
  std::string state;  ///< the new encoded state, never empty after a command; empty after a query
  std::string field_set_after_destroy{};
  decoded_actor decoded{};  ///< of `state`; null if the handler's object may differ from that
};

/// A handler with this name receives the responses for which its actor has no other. An effect that
/// may or may not have run reaches it as outcome_unknown.
inline constexpr std::string_view any_response_name = "response_of<*>";

struct handler_definition {
  /// The message's wire name, or for a response handler a name such as "response_of<held>".
  std::string name{};
  type_getter message = nullptr;
  type_getter result = nullptr;
  /// The name of the sender's handler that receives the result of a request.
  std::string response_name{};
  bool is_public = false;  ///< in the actor's `api` list
  bool is_query = false;
  bool is_response = false;
  /// Use run_handler().
  encoded_outcome (*invoke)(void* actor, context& c, const handler_input& input) = nullptr;
};

struct actor_definition {
  std::string name{};
  type_getter state = nullptr;
  type_getter event = nullptr;  ///< kind `nothing` if the actor publishes none
  by_name<handler_definition> handlers{};
  actor_object (*create)() = nullptr;                            ///< with the default constructor
  void (*migrate)(void* actor, context& c, int from) = nullptr;  ///< null if the type has none
  /// About hooks and handlers that would never run.
  std::vector<std::string> (*warnings)() = nullptr;
  // See schema_actor.
  std::vector<std::string> indexes{};
  std::chrono::milliseconds expiry{};
  bool is_workflow = false;
  std::string shard_separator{};
  bool has_private_migrate = false;  ///< it runs only from level 4
  bool retries_exceptions = false;

  /// Null if there is none.
  [[nodiscard]] const handler_definition* find_handler(std::string_view handler) const;
  /// The handler for messages of this type; null if there is none.
  [[nodiscard]] const handler_definition* find_handler(const type_info& message) const;
};

struct effect_definition {
  std::string name{};  ///< the request's wire name
  type_getter request = nullptr;
  type_getter result = nullptr;
  /// The name of the actor's handler that receives the result, if the actor has it.
  std::string response_name{};
  /// May block. Returns the encoded result, or a permanent failure: a rejection, a permanent_error
  /// or a result above value_bytes_max. Other exceptions pass through and call for a retry.
  std::function<encoded_outcome(std::string_view request, const attempt& current)> run{};
  effect_options options{};
};

/// Immutable once app::definition() has returned it.
struct app_definition {
  std::string name;  ///< see codec::shard_group_name() for the names of its groups
  std::uint32_t version = 1;
  std::uint32_t oldest_version = 1;
  std::chrono::milliseconds idempotency_key_ttl{};
  by_name<actor_definition> actors;
  by_name<effect_definition> effects;
  durable::schema schema;  ///< of `version`
  std::uint32_t shard_count = 1;
  /// Its handlers run in workers. It then has only a name and a shard count.
  bool has_workers = false;
  std::uint32_t shards_max = 0;  ///< see app::shards_max(); 0 if only `shard_count` is allowed

  /// See app::shard_per_tenant(). Its groups are then `NAME:TENANT`, and `shard_count` is 1.
  [[nodiscard]] bool has_tenants() const { return schema.has_tenants; }
  /// Null if there is none.
  [[nodiscard]] const actor_definition* find_actor(std::string_view type) const;
  [[nodiscard]] const effect_definition* find_effect(std::string_view effect) const;
};

/// Of a limit; see workflow/permits.hpp. The shard returns it when the effect ends.
struct effect_permit {
  std::string limit{};  ///< the key of its actor; empty without a permit
  std::string tag{};
  std::string request{};  ///< only at a rate: the run_note with which a retry asks for its permit
};

/// Receives one row of a table; returns false to end the scan.
using row_visitor = std::function<bool(std::string_view key, std::string_view value)>;

/// The shard's side of troupe::context, for one run of one handler. The context has already checked
/// names, keys, value sizes and that the receivers have the handlers.
class context_backend {
 public:
  context_backend() = default;
  context_backend(const context_backend&) = delete;
  context_backend& operator=(const context_backend&) = delete;
  virtual ~context_backend() = default;

  [[nodiscard]] virtual const std::string& key() const = 0;
  /// Cluster time, since 1970.
  [[nodiscard]] virtual std::int64_t now_ms() const = 0;
  [[nodiscard]] virtual const std::string& caller() const = 0;
  [[nodiscard]] virtual std::uint32_t version() const = 0;
  [[nodiscard]] virtual bool supports(codec::feature wanted) const = 0;
  /// The stored schema, which is the same on all replicas, unlike the program's.
  [[nodiscard]] virtual const schema& active_schema() const = 0;
  /// Of the message, request or response that is being handled; otherwise null.
  [[nodiscard]] virtual const actor_address* sender() const = 0;
  virtual std::uint64_t random() = 0;
  /// Any bytes. Never throws handler_failure.
  virtual void log(std::string_view text) = 0;

  virtual void send(const actor_definition& to, std::string_view key,
                    const handler_definition& handler, std::string message) = 0;
  /// Returns the request's ID. The response goes to the sender's `handler.response_name`.
  virtual std::uint64_t request(const actor_definition& to, std::string_view key,
                                const handler_definition& handler, std::string message) = 0;
  /// Sends the response to a request that a run has left open.
  virtual void respond(const work_item& response) = 0;
  /// Like send(), but at that time, even if this actor is destroyed meanwhile. Needs level 3.
  virtual void send_at(std::int64_t due_ms, const actor_definition& to, std::string_view key,
                       const handler_definition& handler, std::string message) = 0;
  /// For a request of this handler: at that time it gets outcome_unknown, unless it has a response.
  /// Needs level 3.
  virtual void set_deadline(std::uint64_t request_id, std::int64_t due_ms) = 0;
  /// Like set_timer(). `schedule` is "every N ms", or "cron " and an expression. Needs level 3.
  virtual void set_repeating_timer(std::string_view name, std::string schedule,
                                   const handler_definition& handler, std::string message) = 0;
  /// Replaces the actor's timer of that name. `due_ms` is not negative, but may be in the past.
  virtual void set_timer(std::string_view name, std::int64_t due_ms,
                         const handler_definition& handler, std::string message) = 0;
  virtual void cancel_timer(std::string_view name) = 0;
  /// Returns an ID from the same sequence as request().
  virtual std::uint64_t effect(const effect_definition& effect, std::string request) = 0;
  /// Like effect(), with this attempt::key, so that an effect can be started again as a retry.
  virtual std::uint64_t keyed_effect(const effect_definition& effect, std::string request,
                                     std::string key, const effect_permit& permit) = 0;
  virtual void cancel_effect(std::uint64_t id) = 0;
  virtual void publish(std::string event) = 0;
  /// Reports a failure that has no other place. It cannot be retried. Needs level 4.
  virtual void add_dead_letter(std::string_view name, std::string why) = 0;
  /// Likewise for a message to this actor, which the dead letter keeps. Needs level 5.
  virtual void add_dead_message(std::string_view name, std::string_view message,
                                std::string why) = 0;
  virtual void destroy() = 0;
  /// Another run takes the place of a finished one, whose events it must not show.
  virtual void replace_run() {}

  /// Before each access but an erase. Throws if the table has another row type.
  virtual void check_table(std::string_view table, const row_type& type, bool is_write) = 0;
  // Reads see the handler's own writes. A row key is any bytes, and may be empty.
  [[nodiscard]] virtual std::optional<std::string> get_row(std::string_view table,
                                                           std::string_view key) const = 0;
  /// Visits the rows whose key is not less than `from`, in byte order. The visitor may write.
  virtual void scan_rows(std::string_view table, std::string_view from,
                         const row_visitor& visit) const = 0;
  /// Likewise those whose key is less than `before`, or all if it is empty, from the last one down.
  virtual void scan_rows_reverse(std::string_view table, std::string_view before,
                                 const row_visitor& visit) const = 0;
  /// These two need level 3.
  [[nodiscard]] virtual std::uint64_t count_rows(std::string_view table) const = 0;
  virtual void clear_rows(std::string_view table) = 0;
  virtual void put_row(std::string_view table, std::string_view key, std::string value) = 0;
  virtual void erase_row(std::string_view table, std::string_view key) = 0;
};

/// Decodes the state and the message, runs the handler, and encodes the response and the state.
/// Returns the handler's rejection as an error. Exceptions pass through: the handler's own, and
/// handler_failure for a value that is too large or cannot be decoded. After an error or an
/// exception, discard everything that the backend received. `object`, if any, is the decoded state.
raft::expected<handler_output, error> run_handler(
    const app_definition& app, const actor_definition& actor, const handler_definition& handler,
    context_backend& backend, const handler_input& input, actor_object object = {});

}  // namespace troupe::durable
