#include "actors/election_timer.hpp"

#include "actors/alarm.hpp"
#include "actors/direct.hpp"

namespace troupe::actors {
namespace {

struct timer_state {
  static inline const char* name = "election_timer";
  timer_state() = default;  // else CAF takes the first handle for a constructor argument
  ticker_actor ticker;
  member_actor member;
  alarm next;
};

using self_pointer = election_timer_actor::stateful_pointer<timer_state>;

election_timer_actor::behavior_type make_timer(self_pointer self, ticker_actor ticker,
                                               member_actor member) {
  allow_direct_turns(*self);
  self->state.ticker = std::move(ticker);
  self->state.member = std::move(member);
  return {
      [=](const arm& a) { self->state.next.set(self, self->state.ticker, a.deadline); },
      [=](woken) {
        self->state.next.rang();
        send_direct<caf::message_priority::high>(self->state.member, due{});
      },
  };
}

}  // namespace

election_timer_actor spawn_election_timer(caf::actor_system& system, ticker_actor ticker,
                                          member_actor member) {
  return system.spawn(make_timer, std::move(ticker), std::move(member));
}

}  // namespace troupe::actors
