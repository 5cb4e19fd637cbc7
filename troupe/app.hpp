// app: a set of durable actor types and effects with one name and one version. Pass it to
// server::add() on every node. Independent of nodes and of the network.
#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "durable/api/define_actor.hpp"
#include "durable/app_definition.hpp"
#include "durable/effect_options.hpp"
#include "troupe/outcome.hpp"

namespace troupe {

/// Every new run is strict, so a workflow's `cancellation` and an app's have no effect.
enum class cancellation_rule : std::uint8_t { strict };

}  // namespace troupe

namespace troupe::durable {

// Completed by workflow.hpp.
template <class Workflow>
actor_definition define_workflow();
template <class T>
inline constexpr bool is_workflow_type = false;

}  // namespace troupe::durable

namespace troupe {

struct app_options {
  /// The program can run every version from `oldest_version` to `version`. The highest version that
  /// all nodes can run becomes active; handlers read it from context::version().
  std::uint32_t version = 1;
  std::uint32_t oldest_version = 1;
  /// How long the response to a call with an idempotency key is kept. Changing this field or the
  /// next needs a new version.
  std::chrono::milliseconds idempotency_key_ttl = std::chrono::hours{24};
  /// How long a finished run of a workflow is kept: 1 s to 3,650 days. A change needs a new
  /// version, and also applies to the runs that have finished.
  std::chrono::milliseconds workflow_retention = std::chrono::days{7};
  cancellation_rule cancellation = cancellation_rule::strict;  ///< has no effect
};

/// One run of an effect handler.
struct attempt {
  /// The same for every attempt of one effect, and never reused. Pass it to the external system,
  /// so that it can ignore repeats.
  std::string key;
  std::uint32_t number = 1;  ///< starts again at 1 on a new leader
  time_point deadline{};     ///< return by this time; see effect_options::timeout
  /// The W3C header to send along if the call that led to this effect had one; otherwise empty.
  std::string traceparent{};
  std::shared_ptr<const std::atomic<bool>> stop_flag{};  ///< internal

  /// Whether the effect's run has been stopped or terminated, or is being undone. A long handler
  /// may then end early; its outcome still counts.
  [[nodiscard]] bool is_cancelled() const { return stop_flag && *stop_flag; }
};

/// Throw this from an effect handler to fail the effect without a retry.
class permanent_error : public std::runtime_error {
 public:
  using std::runtime_error::runtime_error;
};

class app {
 public:
  /// The name is also that of the app's group: a letter, then letters, digits, '_' or '-'; at most
  /// 64 bytes.
  explicit app(std::string name, const app_options& options = {})
      : name_(std::move(name)), options_(options) {}

  /// Adds actor types; see actor.hpp.
  template <class... Actors>
  app& actors() {
    if constexpr ((durable::is_workflow_type<Actors> || ...)) {
      static_assert(durable::never<list<Actors...>>,
                    "troupe: add a workflow with workflows<...>(), not with actors<...>()");
    } else {
      static_assert(durable::has_unique_wire_names<Actors...>);
      (actors_.push_back(durable::define_actor<Actors>()), ...);
    }
    return *this;
  }

  /// Adds workflow types; see workflow.hpp.
  template <class... Workflows>
  app& workflows() {
    (actors_.push_back(durable::define_workflow<Workflows>()), ...);
    return *this;
  }

  /// Sends the actor this message whenever a version becomes active, so its handler must be safe to
  /// repeat. Use it to set the first timer of a recurring job. With shard_per_tenant(), a key that
  /// starts with the separator is for every tenant, also a new one: "/jobs" reaches "acme/jobs".
  template <class Actor, class Message>
  app& start(const std::string& key, const Message& message) {
    static_assert(durable::accepts<Actor, Message>,
                  "troupe: add this message to the receiver's `api` or `internal` list");
    add_start({.type = std::string(Actor::troupe_name()),
               .key = key,
               .name = std::string(durable::handler_name<Actor, Message>),
               .message = {}},
              &durable::type_of<Message>, std::addressof(message));
    return *this;
  }

  /// Spreads the actors over this many Raft groups: a power of two from 1, the default, to 256. To
  /// change it later, see shards_max().
  app& shards(int count) {
    shard_count_ = count;
    return *this;
  }

  /// Lets `troupectl app reshard` give the app any count up to this one, which is a power of two
  /// from shards() to 256. shards() is then only the count with which the app is created.
  app& shards_max(int count) {
    shards_max_ = count;
    return *this;
  }

  /// Gives each tenant a Raft group of its own, in place of shards(). Every type then needs a
  /// TROUPE_SHARD_SEPARATOR, and the part of a key before it names the tenant: `acme/orders` is in
  /// the group `APP:acme`. Create and remove that group like any of a kind; a call never creates
  /// it.
  ///
  /// A tenant's name has 1 to 128 letters, digits, '.', '_' or '-'. So that it is clear where the
  /// name ends, the separator may not start with one of these, or with '*' or '@'.
  ///
  /// A request to a tenant that does not exist is not handled, and gets unknown_group; one with a
  /// key that can name no tenant gets invalid_argument. In a workflow, such a call throws
  /// step_failed, and a child that cannot start makes its parent stuck.
  ///
  /// When a tenant is removed, its unfinished runs make their parents in other tenants stuck, and
  /// the runs that await their results. They also terminate their children in other tenants, unless
  /// those are detached. The children of its finished runs go on. A completed child keeps its
  /// result, and can then expire.
  app& shard_per_tenant() {
    has_tenants_ = true;
    return *this;
  }

  /// Adds the handler for context::effect(Request). It is called as handler(request, attempt) on
  /// the leader, from several threads at once, and may block. It returns void, a T or an
  /// outcome<T>. After an exception it is retried; after a rejection or a permanent_error it is
  /// not. Each effect type has its own threads, so a slow one delays no other.
  ///
  /// It is also retried if it returns a client's retriable error or outcome_unknown. A restore may
  /// repeat even an effect with effect_options::at_most_once.
  template <class Request, class Handler>
  app& effect(Handler handler, const effect_options& options = {}) {
    if constexpr (!durable::has_fields<Request>) {
      static_assert(durable::never<Request>,
                    "troupe: add TROUPE_FIELDS(type, fields...) to the effect's request");
    } else if constexpr (!std::is_invocable_v<const Handler&, Request, const attempt&>) {
      static_assert(
          durable::never<Request>,
          "troupe: give the effect handler the parameters (Request, troupe::attempt), and "
          "do not make it mutable");
    } else {
      using returned = std::invoke_result_t<const Handler&, Request, const attempt&>;
      using value = typename durable::without_outcome<std::remove_cvref_t<returned>>::type;
      auto run = [handler = std::move(handler)](std::string_view request, const attempt& current) {
        return durable::encode_result_of([&] {
          return handler(durable::decode_or_fail<Request>("the effect", request), current);
        });
      };
      add_effect({.request = &durable::type_of<Request>,
                  .result = &durable::type_of<value>,
                  .run = std::move(run),
                  .options = options});
    }
    return *this;
  }

  [[nodiscard]] const std::string& name() const { return name_; }

  /// Internal: checks the app and builds its schema. Error: invalid_argument.
  [[nodiscard]] outcome<std::shared_ptr<const durable::app_definition>> definition() const;

 private:
  void add_effect(durable::effect_definition added);
  void add_start(durable::schema_start added, durable::type_getter type, const void* message);

  std::string name_;
  app_options options_;
  int shard_count_ = 1;
  std::optional<int> shards_max_;
  bool has_tenants_ = false;
  std::vector<durable::actor_definition> actors_;
  std::vector<durable::effect_definition> effects_;
  std::vector<durable::schema_start> starts_;
  std::string start_error_;  ///< why a start's message could not be encoded
};

}  // namespace troupe
