// lobby_trial: what the explorer may do to the lobby, and what must be true.
#pragma once

#include <set>
#include <troupe/explore.hpp>

#include "lobby.hpp"

/// The daily job runs twice after the plan, and no room expires.
inline const troupe::testing::explore_options lobby_options{.horizon = 48h, .timer_runs = 2};

/// The texts of a room's history, read in small pages.
inline std::multiset<std::string> texts_in(troupe::testing::trial& t, const std::string& key) {
  std::multiset<std::string> texts;
  page last;
  do {
    last = *t.call<room>(key, history{last.next, 2});
    for (const auto& line : last.lines) texts.insert(line.text);
  } while (!last.next.empty());
  return texts;
}

template <class Room>
void try_lobby(troupe::testing::trial& t) {
  const std::vector<std::string> players{"ann", "bo", "cy"};
  const std::vector<std::string> rooms{"red", "blue"};
  const auto someone = [&] { return t.pick({"ann", "bo", "cy"}); };
  t.may_call<player>(players, [&] { return join{t.pick({"red", "blue"})}; });
  t.may_call<player>(players, ping{});
  t.may_call<player>(players, leave{});
  t.may_call<room>(rooms, [&] { return say{someone(), std::to_string(t.number(1, 999))}; });
  t.may_call<room>(rooms, [&] { return win{someone()}; });
  t.always<Room>("never overfull", [](const room& r) { return r.players.size() <= room::seats; });

  t.run();

  for (const auto& [key, r] : t.actors<Room>()) {
    t.check("silent players leave", r.players.empty() && r.phase == room_phase::empty, key);
  }
  for (const auto& key : rooms) {
    auto texts = texts_in(t, key);
    for (const auto& said : t.results<room, say>()) {
      if (said.key != key || !said.result) continue;
      t.check("the history is complete", !texts.extract(said.message.text).empty(), key);
    }
  }
  bool has_winner = false;
  for (const auto& won : t.results<room, win>()) has_winner = has_winner || won.result;
  t.check("a day with a game has a champion",
          !has_winner || !t.call<leaderboard>("daily", champion{})->empty());
  t.check("each day starts afresh", t.call<leaderboard>("daily", top{})->empty());
}
