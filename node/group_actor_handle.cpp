#include "troupe/caf.hpp"

#include <algorithm>
#include <deque>
#include <memory>
#include <optional>
#include <utility>

#include "groups/requests/session_window.hpp"

namespace troupe {
namespace {

caf::atom_value category() {
  return caf::atom("troupe");
}

using promise_ptr = std::shared_ptr<caf::typed_response_promise<response>>;

promise_ptr make_promise(group_actor_handle::pointer self) {
  return std::make_shared<promise_ptr::element_type>(self->make_response_promise<response>());
}

/// Brings the answer, which comes on any thread, back to the handle's own.
completion answer_to(group_actor_handle::pointer self, promise_ptr asked) {
  return [me = group_actor_handle(self), asked = std::move(asked)](result r) {
    actors::send(me, group_answer{asked, std::make_shared<result>(std::move(r))});
  };
}

/// Holds back the commands that do not fit into a session's window, as a mailbox would.
class session_backlog {
 public:
  explicit session_backlog(session through) : session_(std::move(through)) {}

  void add(group_actor_handle::pointer self, const group_command& command) {
    auto asked = make_promise(self);
    if (window_.size() + waiting_.size() >= commands_max) {
      asked->deliver(to_caf_error(
          {error_code::overloaded, "1024 commands of this handle are already pending", {}}));
      return;
    }
    waiting_.emplace_back(command, std::move(asked));
    advance(self);
  }

  void remove(group_actor_handle::pointer self, const promise_ptr& answered) {
    std::ranges::replace(window_, answered, promise_ptr());
    advance(self);
  }

 private:
  static constexpr std::size_t commands_max = 1024;

  void advance(group_actor_handle::pointer self) {
    while (!window_.empty() && window_.front() == nullptr) window_.pop_front();
    while (!waiting_.empty() && window_.size() < groups::session_window::commands_max) {
      const auto& [command, asked] = waiting_.front();
      window_.push_back(asked);
      session_.propose(command.data, command.options, answer_to(self, asked));
      waiting_.pop_front();
    }
  }

  session session_;
  std::deque<promise_ptr> window_;  ///< from the oldest command in flight; null once answered
  std::deque<std::pair<group_command, promise_ptr>> waiting_;
};

/// Without a session, commands go straight to the group. Only the behaviour owns the backlog, whose
/// promises refer to this actor.
group_actor_handle::behavior_type make_handle(group_actor_handle::pointer self, group to,
                                              const std::optional<session>& through) {
  const auto ordered = through ? std::make_shared<session_backlog>(*through) : nullptr;
  return {
      [=](const group_command& c) -> caf::result<response> {
        if (ordered) {
          ordered->add(self, c);
        } else {
          to.propose(c.data, c.options, answer_to(self, make_promise(self)));
        }
        return caf::delegated<response>{};
      },
      [=](const group_query& q) -> caf::result<response> {
        to.query(q.request, q.options, answer_to(self, make_promise(self)));
        return caf::delegated<response>{};
      },
      [=](const group_answer& a) {
        if (*a.answer) {
          a.asked->deliver(std::move(**a.answer));
        } else {
          a.asked->deliver(to_caf_error(std::move(*a.answer).error()));
        }
        if (ordered) ordered->remove(self, a.asked);
      },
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
          caf::make_message(std::move(e.message), std::move(e.leader))};
}

error failure_of(const caf::error& e) {
  if (!e) return {};
  if (e.category() != category()) {
    return {error_code::outcome_unknown, "the group's actor did not respond", {}};
  }
  error found{static_cast<error_code>(e.code()), {}, {}};
  e.context().extract({[&](const std::string& message, const std::string& leader) {
    found.message = message;
    found.leader = leader;
  }});
  return found;
}

}  // namespace troupe
