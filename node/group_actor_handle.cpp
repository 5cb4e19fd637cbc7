#include "troupe/caf.hpp"

#include <memory>
#include <optional>
#include <utility>

#include "node/session_sender.hpp"

namespace troupe {
namespace {

caf::atom_value category() {
  return caf::atom("troupe");
}

caf::response_promise make_promise(group_actor_handle::pointer self) {
  return self->make_response_promise<caf::response_promise>();
}

/// Only the behaviour owns it, because its promises refer to the actor.
class group_handle_state {
 public:
  group_handle_state(caf::abstract_actor& handle, group to, std::optional<session> given)
      : to_(std::move(to)),
        pending_(handle),
        queue_(handle.home_system().clock(),
               [this](std::size_t commands) { return commands_.has_room(commands); }),
        commands_(to_, std::move(given), pending_, [this](caf::response_promise& asked, result r) {
          respond(kind::command, asked, std::move(r));
        }) {}

  void add(const group_command& c, caf::response_promise promise) {
    auto start = [this, sent = c, arrived = commands_.time_now()](
                     std::chrono::milliseconds left, caf::response_promise asked) mutable {
      sent.options.timeout = left;
      commands_.add(std::move(sent), arrived, std::move(asked));
    };
    queue_.add(
        {kind::command, c.options.timeout, c.data.size(), std::move(promise), std::move(start)});
  }

  void add(const group_query& q, caf::response_promise promise) {
    const auto is = q.options.after ? kind::waiting_query : kind::query;
    auto start = [this, sent = q, is](std::chrono::milliseconds left,
                                      caf::response_promise asked) mutable {
      sent.options.timeout = left;
      to_.query(sent.request, sent.options,
                pending_.add(std::move(asked), [this, is](caf::response_promise& to, result r) {
                  respond(is, to, std::move(r));
                }));
    };
    queue_.add({is, q.options.timeout, q.request.size(), std::move(promise), std::move(start)});
  }

  void complete(const call_finished& finished) {
    finished.respond();
    queue_.advance();
  }

 private:
  using kind = call_queue::kind;

  void respond(kind was, caf::response_promise& asked, result r) {
    queue_.finish(was, r ? error_code::ok : r.error().code);
    if (r) return asked.deliver(*std::move(r));
    asked.deliver(to_caf_error(std::move(r).error()));
  }

  group to_;
  pending_calls pending_;
  call_queue queue_;
  session_sender commands_;
};

group_actor_handle::behavior_type make_handle(group_actor_handle::pointer self, group to,
                                              const std::optional<session>& given) {
  const auto state = std::make_shared<group_handle_state>(*self, std::move(to), given);
  return {
      [=](const group_command& c) -> caf::result<response> {
        state->add(c, make_promise(self));
        return caf::delegated<response>{};
      },
      [=](const group_query& q) -> caf::result<response> {
        state->add(q, make_promise(self));
        return caf::delegated<response>{};
      },
      [=](const call_finished& finished) { state->complete(finished); },
  };
}

}  // namespace

group_actor_handle spawn_group_actor_handle(caf::actor_system& system, group to) {
  return system.spawn(make_handle, std::move(to), std::optional<session>());
}

group_actor_handle spawn_ordered_group_handle(caf::actor_system& system, const session& through) {
  return system.spawn(make_handle, through.target(), std::optional(through));
}

caf::error to_caf_error(error e) {
  return {static_cast<std::uint8_t>(e.code), category(),
          caf::make_message(std::move(e.message), std::move(e.leader),
                            static_cast<std::uint8_t>(e.reason))};
}

error failure_of(const caf::error& e) {
  if (!e) return {};
  if (e.category() != category()) {
    return {error_code::outcome_unknown, "the group's actor did not respond", {}};
  }
  error found{static_cast<error_code>(e.code()), {}, {}};
  e.context().extract(
      {[&](const std::string& message, const std::string& leader, std::uint8_t reason) {
        found.message = message;
        found.leader = leader;
        found.reason = static_cast<error_reason>(reason);
      }});
  return found;
}

}  // namespace troupe
