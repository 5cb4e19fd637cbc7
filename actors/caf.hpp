// caf: the one place that knows how CAF 0.17 differs from later versions. Everything else uses
// typed actors, plain structs as messages, and the names below.
#pragma once

#include <caf/all.hpp>
#include <chrono>
#include <system_error>
#include <type_traits>
#include <utility>

static_assert(CAF_VERSION / 100 == 17,
              "troupe: use CAF 0.17; the include path has another version of CAF");

#include "actors/envelope.hpp"
#include "actors/thread_limit.hpp"

namespace troupe::actors {

/// Puts a message into an actor's mailbox. For the types that TROUPE_DECLARE_MESSAGE names this is
/// compiled once, not by everybody who sends one.
template <class Message>
void put_into_mailbox(caf::abstract_actor& to, caf::message_priority how, Message&& m) {
  static_assert(!std::is_reference_v<Message>);
  if constexpr (caf::allowed_unsafe_message_type<Message>::value) {
    to.enqueue(caf::mailbox_element_ptr(new envelope<Message>(how, std::move(m))), nullptr);
  } else {
    to.enqueue(caf::make_mailbox_element(nullptr, caf::make_message_id(how), {}, std::move(m)),
               nullptr);
  }
}

template <caf::message_priority how, class Handle, class Message>
void deliver(const Handle& to, Message&& m) {
  using plain = std::remove_cvref_t<Message>;
  static_assert(
      caf::response_type_unbox<caf::signatures_of_t<Handle>, caf::detail::type_list<plain>>::valid,
      "the receiver does not accept this message");
  if (!to) return;
  auto& actor = *caf::actor_cast<caf::abstract_actor*>(to);
  if constexpr (std::is_same_v<Message, plain>) {
    put_into_mailbox<plain>(actor, how, std::move(m));
  } else {
    put_into_mailbox<plain>(actor, how, plain(m));
  }
}

/// Elections, heartbeats and storage notices overtake queued requests.
template <class Handle, class Message>
void send_urgent(const Handle& to, Message&& m) {
  deliver<caf::message_priority::high>(to, std::forward<Message>(m));
}

template <class Handle, class Message>
void send(const Handle& to, Message&& m) {
  deliver<caf::message_priority::normal>(to, std::forward<Message>(m));
}

void end(const caf::strong_actor_ptr& who, caf::exit_reason why);

/// Ends an actor at its next message; used for supervision and for tests that kill roles.
template <class Handle>
void stop(const Handle& who) {
  end(caf::actor_cast<caf::strong_actor_ptr>(who), caf::exit_reason::user_shutdown);
}

/// The same for those that others are not to notice as a failure of theirs.
template <class Handle>
void kill(const Handle& who) {
  end(caf::actor_cast<caf::strong_actor_ptr>(who), caf::exit_reason::kill);
}

/// An actor that may block has a thread of its own, so that it holds up no other. Where tests step
/// the scheduler by hand everything runs on their thread, this too: a thread would bring chance.
/// Throws out_of_threads.
template <class... Args>
auto spawn_blocking(caf::actor_system& system, Args&&... args) {
  const auto policy = caf::get_or(system.config(), "scheduler.policy", caf::atom("sharing"));
  if (policy == caf::atom("testing")) return system.spawn(std::forward<Args>(args)...);
  try {
    return system.spawn<caf::detached>(std::forward<Args>(args)...);
  } catch (const std::system_error&) {
    abandon_detached_actor(system);
  }
}

/// What init_system needs: 'sharing', because the default policy starves actors, and a bound on how
/// long one busy actor may keep a worker.
inline void configure(caf::actor_system_config& config, std::size_t threads) {
  config.set("scheduler.policy", caf::atom("sharing"));
  config.set("scheduler.max-threads", threads);
  config.set("scheduler.max-throughput", std::size_t{50});
}

}  // namespace troupe::actors

// Each type of message needs code to hold, copy and destroy it. One source defines that, and
// everybody who sends the message uses it.
#define TROUPE_DECLARE_MESSAGE(type)                                          \
  extern template void troupe::actors::put_into_mailbox(caf::abstract_actor&, \
                                                        caf::message_priority, type&&);
#define TROUPE_DEFINE_MESSAGE(type)                                                           \
  template void troupe::actors::put_into_mailbox(caf::abstract_actor&, caf::message_priority, \
                                                 type&&);
