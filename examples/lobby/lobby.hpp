// lobby: players meet in rooms, chat and win games. A leaderboard starts afresh every day.
#pragma once

#include <set>
#include <troupe/actor.hpp>

using namespace std::chrono_literals;

enum class room_phase { empty, open, full };
TROUPE_ENUM(room_phase, empty, open, full)

// clang-format off
struct join    { std::string room;                         TROUPE_FIELDS(join, room) };
struct say     { std::string player, text;                 TROUPE_FIELDS(say, player, text) };
struct win     { std::string player;                       TROUPE_FIELDS(win, player) };
struct history { std::string before; int limit = 20;       TROUPE_FIELDS(history, before, limit) };
struct page    { std::vector<say> lines; std::string next; TROUPE_FIELDS(page, lines, next) };
struct score   { std::string player; int wins = 0;         TROUPE_FIELDS(score, player, wins) };
struct ping     { TROUPE_FIELDS(ping) };
struct leave    { TROUPE_FIELDS(leave) };
struct where    { TROUPE_FIELDS(where) };
struct admit    { TROUPE_FIELDS(admit) };
struct top      { TROUPE_FIELDS(top) };
struct champion { TROUPE_FIELDS(champion) };
struct schedule { TROUPE_FIELDS(schedule) };
struct new_day  { TROUPE_FIELDS(new_day) };
// clang-format on

/// Rows are in byte order, so a number in a key needs a fixed width.
inline std::string padded(std::uint64_t number) {
  const auto digits = std::to_string(number);
  return std::string(20 - digits.size(), '0') + digits;
}

struct leaderboard {
  std::string last_champion;
  TROUPE_FIELDS(leaderboard, last_champion)
  using api = troupe::list<top, champion>;
  using internal = troupe::list<win, schedule, new_day>;

  void on(troupe::context& c, const win& m) {
    auto wins = c.table<int>("wins");
    auto ranking = c.table<score>("ranking");
    const int before = wins.get(m.player).value_or(0);
    wins.put(m.player, before + 1);
    ranking.erase(padded(before) + m.player);
    ranking.put(padded(before + 1) + m.player, {m.player, before + 1});
  }
  void on(troupe::context& c, schedule) { c.set_repeating_timer("day", "0 0 * * *", new_day{}); }
  void on(troupe::context& c, new_day) {
    const auto best = on(c, top{});
    if (best.empty()) return;
    last_champion = best.front().player;
    c.log("the champion of the day is " + last_champion);
    c.table<int>("wins").clear();
    c.table<score>("ranking").clear();
  }
  std::vector<score> on(const troupe::context& c, top) const {
    std::vector<score> best;
    c.table<score>("ranking").scan_reverse("", [&](std::string_view, const score& s) {
      best.push_back(s);
      return best.size() < 10;
    });
    return best;
  }
  std::string on(const troupe::context&, champion) const { return last_champion; }
};

struct room {
  static constexpr std::size_t seats = 2;
  room_phase phase = room_phase::empty;
  std::set<std::string> players;
  TROUPE_FIELDS(room, phase, players)
  TROUPE_INDEXED_FIELDS(phase)                // GET /actors/v1/lobby/room?phase=open
  TROUPE_EXPIRE_AFTER(std::chrono::days{90})  // an unused room is deleted with its history
  using api = troupe::list<say, win, history>;
  using internal = troupe::list<admit, leave>;
  using event = say;

  // One handler checks for a seat and takes it, so no other player can come in between.
  bool on(troupe::context& c, admit) {
    if (players.size() >= seats) return false;
    players.insert(c.sender()->key);
    update_phase();
    return true;
  }
  void on(troupe::context& c, leave) {
    players.erase(c.sender()->key);
    update_phase();
  }
  troupe::outcome<void> on(troupe::context& c, const say& m) {
    if (!players.contains(m.player)) return troupe::reject(m.player + " is not in this room");
    auto lines = c.table<say>("lines");
    lines.put(padded(lines.count()), m);
    c.publish(m);
    return {};
  }
  troupe::outcome<void> on(troupe::context& c, const win& m) {
    if (!players.contains(m.player)) return troupe::reject(m.player + " is not in this room");
    c.log(m.player + " wins");
    c.send<leaderboard>("daily", m);
    return {};
  }
  /// The newest lines first. `next` is the `before` of the next page, or empty after the last.
  troupe::outcome<page> on(const troupe::context& c, const history& m) const {
    if (m.limit < 1 || m.limit > 100) return troupe::reject("the limit must be from 1 to 100");
    page found;
    c.table<say>("lines").scan_reverse(m.before, [&](std::string_view key, const say& line) {
      found.lines.push_back(line);
      found.next = key == padded(0) ? "" : key;
      return std::ssize(found.lines) < m.limit;
    });
    return found;
  }

  void update_phase() {
    using enum room_phase;
    phase = players.empty() ? empty : players.size() < seats ? open : full;
  }
};

/// A player leaves their room after a minute without a ping.
struct player {
  std::string room_key;
  troupe::request_id admission = 0;  ///< while the room has not responded
  TROUPE_FIELDS(player, room_key, admission)
  using api = troupe::list<join, ping, leave, where>;
  using internal = troupe::list<troupe::response_of<bool>>;

  troupe::outcome<void> on(troupe::context& c, const join& m) {
    if (!room_key.empty()) c.send<room>(room_key, leave{});
    room_key = m.room;
    admission = c.request<room>(room_key, admit{});
    return on(c, ping{});
  }
  void on(troupe::context& c, const troupe::response_of<bool>& admitted) {
    if (admitted.id != admission) return;  // the player has left that room meanwhile
    admission = 0;
    if (!admitted || !*admitted) c.destroy();
  }
  troupe::outcome<void> on(troupe::context& c, ping) {
    if (room_key.empty()) return troupe::reject("not in a room");
    c.set_timer("presence", 1min, leave{});
    return {};
  }
  void on(troupe::context& c, leave) {
    if (!room_key.empty()) c.send<room>(room_key, leave{});
    c.destroy();
  }
  std::string on(const troupe::context&, where) const { return admission == 0 ? room_key : ""; }
};

inline troupe::app lobby() {
  troupe::app app("lobby");
  app.actors<player, room, leaderboard>();
  app.start<leaderboard>("daily", schedule{});  // sent once, when the app is created
  return app;
}
