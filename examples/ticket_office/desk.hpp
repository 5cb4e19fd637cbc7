// desk: shows the number that is being served. Its leader runs a clerk, which follows the tickets.
// A command is the number to show, and any query returns it.
#pragma once

#include <chrono>
#include <memory>
#include <string>
#include <troupe/caf.hpp>

/// The desk's own message: the last ticket, as the clerk of `term` has read it.
struct ticket_seen {
  std::string number;
  troupe::raft::term term;
};
CAF_ALLOW_UNSAFE_MESSAGE_TYPE(ticket_seen)

using desk_actor = troupe::processor_actor<caf::reacts_to<ticket_seen>>;
using clerk_actor = caf::typed_actor<caf::reacts_to<caf::tick_atom>>;

inline clerk_actor::behavior_type clerk(clerk_actor::pointer self, const desk_actor& parent,
                                        const troupe::group& issuer, troupe::raft::term term) {
  const auto handle = troupe::spawn_group_actor_handle(self->system(), issuer);
  const auto repeat = [self] {
    self->delayed_send(clerk_actor(self), std::chrono::milliseconds(200), caf::tick_atom_v);
  };
  const auto report = [=](const troupe::response& last) {
    self->send(parent, ticket_seen{std::string(last.data.view()), term});
    repeat();
  };
  repeat();
  return {[=](caf::tick_atom) {
    self->request(handle, caf::infinite, troupe::group_query{})
        .then(report, [=](const caf::error&) { repeat(); });
  }};
}

class desk : public troupe::processor {
 public:
  desk(desk_actor::pointer self, troupe::group own) : self_(self), own_(std::move(own)) {}

  std::string group() const override { return own_.name(); }

  troupe::reply apply(const troupe::command& c, troupe::state_batch& batch) override {
    shown_ = c.data.view();
    batch.put("shown", shown_);
    return troupe::reply::ok();
  }
  troupe::reply query(std::string_view, const troupe::state_view& view) const override {
    return troupe::reply::ok(view.get("shown").value_or("0"));
  }
  void loaded(const troupe::state_view& view) override { shown_ = view.get("shown").value_or("0"); }

  void leader_started(troupe::raft::term term) override {
    clerk_ = self_->spawn(clerk, desk_actor(self_), own_.sibling("tickets"), term);
  }
  void leader_stopped() override { self_->send_exit(clerk_, caf::exit_reason::user_shutdown); }

  void show(const ticket_seen& seen) const {
    if (seen.number == shown_) return;
    // After a failure, the clerk's next report tries again.
    own_.propose(troupe::shared_bytes(seen.number), {.expected_term = seen.term},
                 [](const troupe::result&) {});
  }

 private:
  desk_actor::pointer self_;
  troupe::group own_;
  clerk_actor clerk_;
  std::string shown_;
};

inline troupe::error add_desk(troupe::node& node, const std::string& name) {
  const auto make = [&node, name](desk_actor::pointer self, const troupe::replica& replica) {
    const auto served = std::make_shared<desk>(self, node.group(name));
    return replica.behavior(self, served,
                            [served](const ticket_seen& seen) { served->show(seen); });
  };
  return troupe::add_actor<desk_actor>(node, name, make);
}
