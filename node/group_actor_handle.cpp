#include "troupe/caf.hpp"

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

caf::response_promise make_promise(group_actor_handle::pointer self) {
  return self->make_response_promise<caf::response_promise>();
}

void respond(caf::response_promise& asked, result answer) {
  if (answer) return asked.deliver(*std::move(answer));
  asked.deliver(to_caf_error(std::move(answer).error()));
}

/// Holds back the commands that do not fit into a session's window, as a mailbox would.
class session_backlog {
 public:
  session_backlog(session through, std::shared_ptr<pending_calls> pending)
      : session_(std::move(through)), pending_(std::move(pending)) {}

  void add(const group_command& command, caf::response_promise asked) {
    if (window_.size() + waiting_.size() >= commands_max) {
      asked.deliver(to_caf_error(
          {error_code::overloaded, "1024 commands of this handle are already pending", {}}));
      return;
    }
    waiting_.emplace_back(command, std::move(asked));
    advance();
  }

 private:
  static constexpr std::size_t commands_max = 1024;

  void advance() {
    for (; !window_.empty() && window_.front(); ++first_) window_.pop_front();
    while (!waiting_.empty() && window_.size() < groups::session_window::commands_max) {
      const auto finish = [this, number = first_ + window_.size()](caf::response_promise& asked,
                                                                   result answer) {
        respond(asked, std::move(answer));
        window_[number - first_] = true;
        advance();
      };
      auto& [command, asked] = waiting_.front();
      window_.push_back(false);
      session_.propose(command.data, command.options, pending_->add(std::move(asked), finish));
      waiting_.pop_front();
    }
  }

  session session_;
  std::shared_ptr<pending_calls> pending_;
  std::deque<bool> window_;  ///< from the oldest command in flight: whether it has completed
  std::size_t first_ = 0;    ///< the number of that command
  std::deque<std::pair<group_command, caf::response_promise>> waiting_;
};

/// Without a session, commands go straight to the group. Only the behaviour owns the promises,
/// which refer to this actor.
group_actor_handle::behavior_type make_handle(group_actor_handle::pointer self, group to,
                                              const std::optional<session>& through) {
  const auto pending = std::make_shared<pending_calls>(*self);
  const auto ordered = through ? std::make_shared<session_backlog>(*through, pending) : nullptr;
  return {
      [=](const group_command& c) -> caf::result<response> {
        if (ordered) {
          ordered->add(c, make_promise(self));
        } else {
          to.propose(c.data, c.options, pending->add(make_promise(self), respond));
        }
        return caf::delegated<response>{};
      },
      [=](const group_query& q) -> caf::result<response> {
        to.query(q.request, q.options, pending->add(make_promise(self), respond));
        return caf::delegated<response>{};
      },
      [](const call_finished& finished) { finished.respond(); },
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
