// caf: for programs built from CAF 0.17 actors: a typed actor as a group's processor, and a group
// or a durable actor as a typed actor. This is the only public header that includes CAF. See
// examples/ticket_office and examples/actor_processor.
#pragma once

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <vector>

#include "actors/apply_command.hpp"
#include "actors/plain_spawn.hpp"
#include "groups/messages.hpp"
#include "groups/processing/actor_replica.hpp"
#include "node/call_queue.hpp"
#include "node/pending_calls.hpp"
#include "troupe/group.hpp"
#include "troupe/kinds.hpp"
#include "troupe/node.hpp"
#include "troupe/session.hpp"

namespace troupe {

/// The types that a processor_maker and its actor use.
struct processor_protocol {
  using actor = actors::processor_actor;
  using state = persistence::group_state;
  using state_write = persistence::state_write;  ///< from state::begin()
  using status = persistence::status;            ///< of a commit or a read
  using status_code = persistence::status_code;
  using apply_batch = actors::apply_batch;
  using apply_done = actors::apply_done;
  using query_job = actors::query_job;
  using leadership = actors::leadership;
  /// (an element of apply_batch::commands, state_write&, apply) returns the reply; `apply` is like
  /// processor::apply(), and gets the `command`.
  static constexpr auto apply_command = &actors::apply_command;
  /// (state&), called by a processor_maker, makes the actor like a `timed` processor. It then gets
  /// commands with `is_expiry`, and sets apply_done::next_due if the batch `wants_next_due`.
  static constexpr auto keep_time = &groups::keep_time;
  /// (state&, function), called by a processor_maker. The function is like
  /// processor::frees_space(), and may outlive the actor.
  static constexpr auto set_frees_space = &groups::set_frees_space;
};

/// A function (caf::actor_system&, const std::shared_ptr<processor_protocol::state>& data) that
/// spawns the group's processor_protocol::actor in the node's actor system. It is called again each
/// time the replica restarts; `data->applied()` is the last index in the stored state.
///
/// The actor accepts these messages of processor_protocol:
///   apply_batch   Start a write with `data->begin()`. Apply `commands` in order, each through
///                 apply_command(), which undoes rejected commands and handles sessions and
///                 messages between groups. Only the command that it passes on has the `caller`
///                 and `sender`, and only during that call can the batch send(). Commit the write
///                 with `change_at(count)` and reply with apply_done{status, applied, replies}.
///                 Apply at least one command; the rest are sent again. Only one batch is in flight
///                 at a time. Data and replies must be the same on every node.
///   query_job     Complete each of `queries` with `done->answer()` or `done->fail()`, reading from
///                 `data->view()`. Check the view's read_status() first.
///   leadership    Carries a member_state, for display and for work outside apply.
///
/// A commit that returns status_code::stalled wrote nothing: wait briefly and commit again before
/// replying. Put any other failure into apply_done::status. It stops the node, except for `fenced`
/// (a newer replica owns the data) and `lacking` (memory or file descriptors are short). Those two
/// stop only this actor, and after `lacking` a new one is spawned.
///
/// The actors that it spawns, and theirs, run on the threads for processors. When it exits, each
/// handles the messages already in its mailbox and is then killed. Troupe learns of a child when
/// CAF first schedules it, which leaves these cases to you:
///   - Link a detached or blocking actor, and what it spawns: spawn<caf::detached + caf::linked>.
///   - Send the first message of a child with caf::lazy_init from its parent.
///   - Link an actor that the maker spawns beside the processor, or end it before node::stop().
///   - From another actor system, wake a child, or a processor that add_actor() has not spawned,
///     with caf::anon_send. CAF would otherwise run it on the sender's scheduler, where Troupe does
///     not learn of the actors that it spawns.
using groups::processor_maker;

/// Like node::add(), with the same waiting and errors, for a group whose processor is an actor.
error add_actor_processor(node& on, std::string name, processor_maker maker);

/// Like node::add_kind(), for groups whose processors are actors. `make` is called like a
/// processor_factory, and its result each time that replica restarts.
error add_actor_processor_kind(node& on, const std::string& kind,
                               std::function<processor_maker(const std::string& group)> make);

/// The same as a kind_definition, for node::add() or server::add(). Set its `erased` if needed.
kind_definition actor_processor_kind(
    std::string kind, std::function<processor_maker(const group_context& group)> make);

/// Internal: compiles only for a signature of CAF 0.17.
template <class Signature>
struct checked_caf_signature : std::true_type {
  static_assert(sizeof(Signature*) == 0,
                "troupe: write the signature as caf::replies_to<In...>::with<Out...> or "
                "caf::reacts_to<In...>. Troupe uses CAF 0.17, and caf::result<Out>(In) is CAF 1.x");
};
template <class In, class Out>
struct checked_caf_signature<caf::typed_mpi<In, Out>> : std::true_type {};

/// The type of an actor for add_actor(), which also accepts the given messages of its own.
template <class... Signatures>
  requires(checked_caf_signature<Signatures>::value && ...)
using processor_actor = groups::host_actor::extend<Signatures...>;

/// The local replica of the group that an add_actor() function serves.
class replica {
 public:
  /// Internal.
  replica(std::shared_ptr<persistence::group_state> data, std::shared_ptr<groups::query_pool> pool)
      : data_(std::move(data)), pool_(std::move(pool)) {}

  /// Returns the actor's behavior: `handlers` for its own messages, and handlers that pass
  /// commands, queries and hooks to `served`. All of them run in this actor, so they may share data
  /// without a lock. The exception is a query for which query_may_scan() is true. It may outlive
  /// the actor, so neither it nor that processor's destructor may use `self`. frees_space() also
  /// runs outside the actor.
  ///
  /// The processor's options hold as they do for node::add(), and may_block() and never_blocks also
  /// describe `handlers`. Its group() is not used. Call it once.
  template <class... Signatures, class... Handlers>
  typename caf::typed_actor<Signatures...>::behavior_type behavior(
      caf::typed_event_based_actor<Signatures...>* self, std::shared_ptr<processor> served,
      Handlers... handlers) const {
    static_assert((std::is_same_v<Signatures, caf::reacts_to<groups::own_reminder>> || ...),
                  "troupe: declare the actor's type as troupe::processor_actor<...>, not "
                  "caf::typed_actor<...>");
    const auto own = groups::actor_replica::start(*self, std::move(served), data_, pool_);
    return {
        [self, own](const actors::apply_batch& batch) -> caf::result<actors::apply_done> {
          auto promise = self->template make_response_promise<actors::apply_done>();
          own->apply(batch, promise);
          return promise;
        },
        [own](actors::query_job& job) { own->query(job); },
        [own](const actors::leadership& now) { own->role_changed(now.state); },
        [own](groups::own_reminder reminder) { own->remind(reminder); },
        std::move(handlers)...,
    };
  }

 private:
  std::shared_ptr<persistence::group_state> data_;
  std::shared_ptr<groups::query_pool> pool_;
};

/// Internal: a processor actor that only its node's threads run. CAF would run it on the scheduler
/// of any actor that wakes it, even in another actor system.
template <class Actor>
class hosted_actor final : public Actor::base {
 public:
  using maker = std::function<typename Actor::behavior_type(typename Actor::pointer)>;

  hosted_actor(caf::actor_config& config, maker make)
      : Actor::base(config), make_(std::move(make)) {}

  using Actor::base::enqueue;
  void enqueue(caf::mailbox_element_ptr message, caf::execution_unit* sender) override {
    const bool is_home = sender != nullptr && &sender->system() == &this->home_system();
    Actor::base::enqueue(std::move(message), is_home ? sender : nullptr);
  }

  static actors::processor_actor spawn_in(caf::actor_system& system, maker make) {
    return system.spawn<hosted_actor>(std::move(make));
  }

 private:
  typename Actor::behavior_type make_behavior() override {
    return std::exchange(make_, nullptr)(this);
  }

  maker make_;
};

/// A kind whose processors run in actors, for node::add() or server::add(); see add_actor(). The
/// third parameter of `make` is a `const group_context&`. It may be called on several threads at
/// once.
template <class Actor, class Make>
kind_definition actor_kind(std::string kind, Make make) {
  kind_definition defined{std::move(kind)};
  defined.describe = [make](const group_context& group,
                            const std::shared_ptr<groups::query_pool>& pool,
                            groups::group_spec& spec) {
    spec.make_processor = [make, group, pool](
                              caf::actor_system& system,
                              const std::shared_ptr<persistence::group_state>& data) {
      groups::await_actor_replica(*data);
      return hosted_actor<Actor>::spawn_in(
          system,
          [make, group, data, pool](typename Actor::pointer self) ->
          typename Actor::behavior_type { return make(self, replica(data, pool), group); });
    };
  };
  return defined;
}

namespace groups {

/// Internal: adds the one group that has the definition's name.
error add_as_group(node& on, kind_definition defined);

/// Internal: the definition for add_actor(), whose `make` does not take the group.
template <class Actor, class Make>
kind_definition actor_group(std::string name, Make make) {
  constexpr bool is_callable =
      requires(const Make& f, typename Actor::pointer self) { f(self, troupe::replica({}, {})); };
  static_assert(is_callable,
                "troupe: give add_actor a processor_actor<...> and a function with the parameters "
                "(Actor::pointer, troupe::replica)");
  if constexpr (is_callable) {
    return actor_kind<Actor>(
        std::move(name),
        [make](typename Actor::pointer self, troupe::replica own, const group_context&) ->
        typename Actor::behavior_type { return make(self, std::move(own)); });
  }
  return {};
}

}  // namespace groups

/// Like add_actor_processor(), but Troupe handles batches, commits and queries. `Actor` is a
/// processor_actor<...>, and `make(Actor::pointer, replica)` returns replica::behavior(). It is
/// called again in a new actor each time the replica restarts, possibly while the old actor still
/// runs, so create the processor inside it.
template <class Actor, class Make>
error add_actor(node& on, std::string name, Make make) {
  return groups::add_as_group(on, groups::actor_group<Actor>(std::move(name), std::move(make)));
}

/// Like add_actor(), for the groups of a kind: `make(Actor::pointer, replica, group)` also gets the
/// group's name. It may be called on several threads at once.
template <class Actor, class Make>
error add_actor_kind(node& on, const std::string& kind, Make make) {
  constexpr bool is_callable =
      requires(const Make& f, typename Actor::pointer self) { f(self, replica({}, {}), kind); };
  static_assert(is_callable,
                "troupe: give add_actor_kind a processor_actor<...> and a function with the "
                "parameters (Actor::pointer, troupe::replica, const std::string& group)");
  if constexpr (is_callable) {
    return on.add(actor_kind<Actor>(
        kind,
        [make](typename Actor::pointer self, replica own, const group_context& group) ->
        typename Actor::behavior_type { return make(self, std::move(own), group.name); }));
  }
  return {};
}

namespace groups {

/// Internal: the actor whose pointer is a function's first parameter.
template <class Result, class... Signatures, class... Others>
caf::typed_actor<Signatures...> actor_made_by(
    const std::function<Result(caf::typed_event_based_actor<Signatures...>*, Others...)>& make);

/// Internal, for testing::simulation: `make` is that of any of the four add_actor functions.
template <class Make>
kind_definition actor_definition_of(const std::string& name, Make make) {
  if constexpr (requires { actor_made_by(std::function(make)); }) {
    using actor = decltype(actor_made_by(std::function(make)));
    using pointer = typename actor::pointer;
    if constexpr (std::is_invocable_v<const Make&, pointer, troupe::replica, const std::string&>) {
      return actor_group<actor>(
          name, [make, name](pointer self, troupe::replica own) { return make(self, own, name); });
    } else {
      return actor_group<actor>(name, std::move(make));
    }
  } else if constexpr (std::is_constructible_v<processor_maker, Make>) {
    return actor_processor_kind(name, [make](const group_context&) { return make; });
  } else if constexpr (std::is_invocable_r_v<processor_maker, const Make&, const std::string&>) {
    return actor_processor_kind(name, [make](const group_context& g) { return make(g.name); });
  } else {
    static_assert(sizeof(Make) == 0,
                  "troupe: give the simulation the function that add_actor gets, and write its "
                  "first parameter as Actor::pointer, not auto");
  }
}

}  // namespace groups

/// Like group::propose().
struct group_command {
  shared_bytes data;
  propose_options options;
};

/// Like group::query().
struct group_query {
  shared_bytes request;
  query_options options;
};

/// Internal.
using group_answer = call_finished;

/// A group as a typed actor, inside a node or a client.
///   accepts  group_command and group_query, and replies with a response or a caf::error
///   blocks   no
///   limit    65,536 waiting requests of 256 MiB in total; further ones fail with overloaded
using group_actor_handle =
    caf::typed_actor<caf::replies_to<group_command>::with<response>,
                     caf::replies_to<group_query>::with<response>, caf::reacts_to<group_answer>>;

/// Spawns the handle in `system`, which may be the program's own. It runs until its last reference
/// is dropped or it receives an exit message; in a node's system, it delays node::stop() until
/// then. Give CAF's request() a longer timeout than the options, so the group's result comes first.
///
/// Requests take effect in the order in which the handle receives them, also during a failover.
/// Commands go through a session that the handle opens and renews. A query sees the commands before
/// it, and none after it unless it has query_options::after. The timeout of a request that waits
/// for its turn restarts whenever the group completes a command. So a long burst succeeds, while
/// all that waits for an unavailable group fails within its timeout. A waiting request fails only
/// when its turn comes, so an earlier one with a longer timeout delays that.
///
/// The handle borrows the session from its node or client only while it has commands in flight, so
/// it is cheap to keep or to spawn for one request. It starts with 64 commands in flight. While the
/// group completes them within 50 ms, that doubles with each round trip, up to 4 MiB of commands or
/// of replies, or session::commands_max().
///
/// A command goes without a session if the group takes none or has no room for another, or if it
/// is within 41 bytes of the size limit. After outcome_unknown, only such a command may take effect
/// after later ones. If a kind's group is restored or created again, the waiting commands may fail
/// with session_expired, so that they cannot reach another tenant. They were not applied, and the
/// handle stays usable.
group_actor_handle spawn_group_actor_handle(caf::actor_system& system, group to);

/// The same, but it uses only `through`, and its commands fail with session_expired once that has
/// ended. Nothing else may use that session.
group_actor_handle spawn_ordered_group_handle(caf::actor_system& system, const session& through);

/// Converts the handle's caf::error. Any other error, such as a CAF timeout, is outcome_unknown.
error failure_of(const caf::error& e);
/// The inverse, for a code other than `ok`.
caf::error to_caf_error(error e);

// From actor.hpp, which a program includes to use what follows.
template <class Actor>
class ref;
template <class... Messages>
struct list;

/// Internal.
template <class Actor, class Api = typename Actor::api>
struct caf_handle_of;
template <class Actor, class... Messages>
struct caf_handle_of<Actor, list<Messages...>> {
  template <class Message>
  using result_of = typename ref<Actor>::template result_of<Message>;
  using type =
      caf::typed_actor<typename caf::replies_to<Messages>::template with<result_of<Messages>>...,
                       caf::reacts_to<call_finished>>;

  static caf::response_promise promise_of(typename type::pointer self) {
    return self->template make_response_promise<caf::response_promise>();
  }

  struct state {
    pending_calls pending;
    ref<Actor> to;
    call_queue queue;  ///< one command at a time: an app has no sessions, which would order several

    state(caf::abstract_actor& handle, ref<Actor> target)
        : pending(handle),
          to(std::move(target)),
          queue(handle.home_system().clock(), [](std::size_t commands) { return commands == 0; }) {}

    template <class Message>
    void add(const Message& message, std::chrono::milliseconds timeout,
             caf::response_promise promise) {
      using kind = call_queue::kind;
      constexpr auto is = ref<Actor>::template is_query<Message> ? kind::query : kind::command;
      const auto respond = [this](caf::response_promise& asked, auto r) {
        queue.finish(is, r ? error_code::ok : r.error().code);
        if (!r) {
          asked.deliver(to_caf_error(std::move(r).error()));
        } else if constexpr (std::is_void_v<result_of<Message>>) {
          asked.deliver(caf::make_message());
        } else {
          asked.deliver(*std::move(r));
        }
      };
      const auto start = [this, message, respond](std::chrono::milliseconds left,
                                                  caf::response_promise asked) {
        to.call(message, {.timeout = left}, pending.add(std::move(asked), respond));
      };
      queue.add({is, timeout, 0, std::move(promise), start});
    }
  };

  static typename type::behavior_type make(typename type::pointer self, const ref<Actor>& to,
                                           std::chrono::milliseconds timeout) {
    const auto own = std::make_shared<state>(*self, to);
    return {
        [self, own, timeout](const Messages& message) {
          own->add(message, timeout, promise_of(self));
          return caf::delegated<result_of<Messages>>{};
        }...,
        [own](const call_finished& finished) {
          finished.respond();
          own->queue.advance();
        },
    };
  }
};

/// A durable actor as a typed actor in this process.
///   accepts  the messages of Actor::api, and replies with the handler's result or a caf::error;
///            see failure_of()
///   blocks   no
///   limit    65,536 waiting messages; further ones fail with overloaded
template <class Actor>
using caf_handle_type = typename caf_handle_of<Actor>::type;

/// Spawns the handle, which lives like that of spawn_group_actor_handle(). Each message becomes a
/// ref::call() with `timeout`; give CAF's request() a longer one.
///
/// Messages take effect in the order in which the handle receives them, so it has one command in
/// flight at a time. Only one that failed with outcome_unknown may take effect after later ones.
/// The timeout of a message that waits for its turn restarts whenever a command completes.
template <class Actor>
caf_handle_type<Actor> caf_handle(caf::actor_system& system, const ref<Actor>& to,
                                  std::chrono::milliseconds timeout = std::chrono::seconds{10}) {
  return system.spawn([to, timeout](typename caf_handle_type<Actor>::pointer self) {
    return caf_handle_of<Actor>::make(self, to, timeout);
  });
}

/// Another name for caf_handle().
template <class Actor>
caf_handle_type<Actor> ordered_caf_handle(caf::actor_system& system, const ref<Actor>& to,
                                          std::chrono::milliseconds timeout = std::chrono::seconds{
                                              10}) {
  return caf_handle(system, to, timeout);
}

}  // namespace troupe

// Troupe's type IDs are within 47300 to 47499. Start your own at caf::first_custom_type_id, or at
// caf::id_block::troupe_handles::end.
CAF_BEGIN_TYPE_ID_BLOCK(troupe_handles, caf::id_block::troupe_groups::end)
CAF_ADD_TYPE_ID(troupe_handles, (troupe::response))
CAF_ADD_TYPE_ID(troupe_handles, (troupe::group_command))
CAF_ADD_TYPE_ID(troupe_handles, (troupe::group_query))
CAF_ADD_TYPE_ID(troupe_handles, (troupe::group_answer))
CAF_END_TYPE_ID_BLOCK(troupe_handles)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::response)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::group_command)
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(troupe::group_query)

// A struct with TROUPE_FIELDS, or a container of them, may be sent between the actors of one
// process. For another result type that CAF rejects, such as std::optional<int>, use
// CAF_ALLOW_UNSAFE_MESSAGE_TYPE.
template <class T>
requires requires {
  typename T::troupe_self;
}
struct caf::allowed_unsafe_message_type<T> : std::true_type {};
template <class T>
requires requires {
  typename T::troupe_self;
}
struct caf::allowed_unsafe_message_type<std::optional<T>> : std::true_type {};
template <class T>
requires requires {
  typename T::troupe_self;
}
struct caf::allowed_unsafe_message_type<std::vector<T>> : std::true_type {};
template <class T>
requires requires {
  typename T::troupe_self;
}
struct caf::allowed_unsafe_message_type<std::map<std::string, T>> : std::true_type {};

/// \cond
// CAF rejects such a message too, but with a thousand lines of errors.
template <class... Ts>
  requires((std::is_class_v<Ts> && !caf::is_serializable_or_whitelisted<Ts>::value) || ...)
class caf::mailbox_element_vals<Ts...> : public caf::mailbox_element {
  static_assert(sizeof...(Ts) == 0,
                "troupe: add CAF_ALLOW_UNSAFE_MESSAGE_TYPE(type) after the message's struct, "
                "outside any namespace");

 public:
  template <class... Arguments>
  explicit mailbox_element_vals(Arguments&&...);
  caf::type_erased_tuple& content() override;
  const caf::type_erased_tuple& content() const override;
  caf::message move_content_to_message() override;
  caf::message copy_content_to_message() const override;
};
/// \endcond
