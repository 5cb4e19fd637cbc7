// direct: lets an idle actor of the engine handle a message on its sender's stack. Independent of
// the actors and their messages.
//
// A write passes half a dozen actors of its replica. Through the scheduler's queue, each of them
// waits behind every other group, and then finds the write's data gone from the CPU's cache.
//
// The message still goes into the receiver's mailbox. Only if that wakes the receiver, the sender's
// thread takes the receiver's turn itself instead of queuing it. So an actor sees one message at a
// time, in order, as with send(). An actor that is running or queued, such as one further up the
// same stack, is not woken, and is therefore never entered twice.
#pragma once

#include <atomic>
#include <caf/detail/scope_guard.hpp>
#include <cstddef>
#include <utility>

#include "actors/caf.hpp"

namespace troupe::actors {

/// Only tests and simulations clear this. A receiver may be busy at any time, so nothing may depend
/// on which thread takes its turn, and they check both ways.
inline std::atomic<bool> has_direct_turns{true};

/// For an actor to call as it starts. It must never block, skip a message, await a response, or use
/// a stream or a receive timeout. A processor's host does so only if it is `never_blocks`.
void allow_direct_turns(caf::scheduled_actor& self);
[[nodiscard]] bool allows_direct_turns(const caf::resumable& job);

/// A turn of such an actor, in a fraction of the time of CAF's resume(). Urgent messages come
/// first. It ends after `messages_max`, or once the thread's outermost turn has taken 5 ms.
caf::resumable::resume_result take_plain_turn(caf::resumable& job, std::size_t messages_max);

/// Where CAF puts an actor that a message has woken.
class senders_stack final : public caf::execution_unit {
 public:
  explicit senders_stack(caf::actor_system& system) : execution_unit(&system) {}
  void exec_later(caf::resumable* woken) override;
};

/// Like send(), but the receiver may run before this returns. Call it only from a handler of an
/// actor on the I/O threads, and with no lock held.
template <caf::message_priority how = caf::message_priority::normal, class Handle, class Message>
void send_direct(const Handle& to, Message m) {
  static_assert(caf::response_type_unbox<caf::signatures_of_t<Handle>,
                                         caf::detail::type_list<Message>>::valid,
                "the receiver does not accept this message");
  if (!to) return;
  auto& actor = *caf::actor_cast<caf::abstract_actor*>(to);
  senders_stack here(actor.home_system());
  actor.enqueue(caf::mailbox_element_ptr(new envelope<Message>(how, std::move(m))), &here);
}

/// The same for a request without a timeout. Its response waits in the mailbox of `self`.
template <class Self, class Handle, class Message>
auto request_direct(Self* self, const Handle& to, Message m) {
  senders_stack here(self->home_system());
  const auto restore =
      caf::detail::make_scope_guard([self, usual = self->context()] { self->context(usual); });
  self->context(&here);
  return self->request(to, caf::infinite, std::move(m));
}

}  // namespace troupe::actors
