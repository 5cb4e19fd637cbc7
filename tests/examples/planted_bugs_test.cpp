// The explorer finds mistakes that users make. Each is planted in a variant of an example, and
// searched for with that example's own trial.
#include <catch2/catch.hpp>
#include <chrono>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <string>

#include "examples/lobby/lobby_trial.hpp"
#include "examples/trips/agency.hpp"
#include "examples/trips/trips_trial.hpp"

// Each bug hides a function of the example.
// NOLINTBEGIN(bugprone-derived-method-shadowing-base-method)
namespace {

namespace testing = troupe::testing;

void require_found(const std::string& name, const troupe::app& app, void (*trial)(testing::trial&),
                   testing::explore_options options, const std::string& broken) {
  options.seeds = 1000;
  options.directory = std::filesystem::temp_directory_path();
  const auto began = std::clock();
  std::string report;
  try {
    testing::explore(name, app, trial, options);
  } catch (const testing::failure& found) {
    report = found.what();
  }
  const auto seconds = static_cast<double>(std::clock() - began) / CLOCKS_PER_SEC;
  INFO(report);
  REQUIRE(report.starts_with("seed "));
  const int seed = std::stoi(report.substr(5));
  CHECK(std::filesystem::remove(options.directory + "/" + name + "-" + std::to_string(seed) +
                                ".plan"));
  REQUIRE_THAT(report, Catch::Matchers::Contains("breaks \"" + broken + "\"") ||
                           Catch::Matchers::Contains("leaves " + broken));
  const auto shrunk = report.find(" actions to ");
  REQUIRE(shrunk != std::string::npos);
  const int actions = std::stoi(report.substr(shrunk + 12));
  CHECK(actions <= 10);
  std::printf("%s: seed %d, %d actions, %.2f s of CPU\n", name.c_str(), seed, actions, seconds);
}

template <class Booking>
void require_found_in_trips(const std::string& name, const std::string& broken) {
  troupe::app trips("trips", {.workflow_retention = std::chrono::days{365}});
  require_found(name, with_agency(trips.workflows<Booking>(), "unused"), try_trips, {}, broken);
}

template <class Player, class Room>
void require_found_in_lobby(const std::string& name, const std::string& broken) {
  troupe::app app("lobby");
  app.actors<Player, Room, leaderboard>().template start<leaderboard>("daily", schedule{});
  require_found(name, app, try_lobby<Room>, lobby_options, broken);
}

namespace early_return {
struct booking : ::booking {
  TROUPE_FIELDS(booking)
  static std::string run(troupe::workflow& w, const trip& t) {
    for (const char* what : {"flight", "hotel"}) {
      w.effect(reserve{what, w.key()}).undo(release{what, w.key()}).get();
    }
    if (t.cents > 100'000) {
      const auto answer = w.signal<approve>().get_for(48h);
      if (!answer) return "undone";  // the bug: a run that completes undoes nothing
      if (!answer->ok) throw troupe::step_failed("not approved");
    }
    w.effect(charge{w.key(), t.cents}).undo(release{"payment", w.key()}).get();
    return "booked";
  }
};
}  // namespace early_return

namespace abandoned_effect {
struct booking : ::booking {
  TROUPE_FIELDS(booking)
  static std::string run(troupe::workflow& w, const trip& t) {
    for (const char* what : {"flight", "hotel"}) {
      const auto reserved = w.effect(reserve{what, w.key()});
      // The bug: it may still succeed.
      if (!reserved.get_for(5min)) throw troupe::step_failed("too slow");
      reserved.undo(release{what, w.key()});
    }
    w.effect(charge{w.key(), t.cents}).undo(release{"payment", w.key()}).get();
    return "booked";
  }
};
}  // namespace abandoned_effect

namespace own_retry {
struct booking : ::booking {
  TROUPE_FIELDS(booking)
  static std::string run(troupe::workflow& w, const trip& t) {
    for (const char* what : {"flight", "hotel"}) {
      w.effect(reserve{what, w.key()}).undo(release{what, w.key()}).get();
    }
    const auto pay = [&] {
      return w.effect(charge{w.key(), t.cents}).undo(release{"payment", w.key()});
    };
    if (!pay().get_for(1min)) pay().get();  // the bug: a new effect has a new key
    return "booked";
  }
};
}  // namespace own_retry

namespace check_then_act {
struct sit {
  TROUPE_FIELDS(sit)
};
struct room : ::room {
  TROUPE_FIELDS(room, phase, players)
  using internal = troupe::list<admit, sit, leave>;
  using ::room::on;
  bool on(troupe::context&, admit) { return players.size() < seats; }
  void on(troupe::context& c, sit) {  // the bug: the seat may have been taken since `admit`
    players.insert(c.sender()->key);
    update_phase();
  }
};
struct player : ::player {
  TROUPE_FIELDS(player, room_key, admission)
  using ::player::on;
  troupe::outcome<void> on(troupe::context& c, const join& m) {
    if (!room_key.empty()) c.send<room>(room_key, leave{});
    room_key = m.room;
    admission = c.request<room>(room_key, admit{});
    return on(c, ping{});
  }
  void on(troupe::context& c, leave) {
    if (!room_key.empty()) c.send<room>(room_key, leave{});
    c.destroy();
  }
  void on(troupe::context& c, const troupe::response_of<bool>& admitted) {
    if (admitted.id == admission && admitted && *admitted) c.send<room>(room_key, sit{});
    ::player::on(c, admitted);
  }
};
}  // namespace check_then_act

namespace pending_request {
struct player : ::player {
  TROUPE_FIELDS(player, room_key, admission)
  using ::player::on;
  void on(troupe::context& c, leave) {
    // The bug: a room that has not responded yet may still admit the player.
    if (!room_key.empty() && admission == 0) c.send<room>(room_key, leave{});
    c.destroy();
  }
};
}  // namespace pending_request

}  // namespace

TEST_CASE("the explorer finds a return that skips the compensation") {
  require_found_in_trips<early_return::booking>("early-return", "reserved only if booked");
}

TEST_CASE("the explorer finds an effect that succeeds after the workflow has given up on it") {
  require_found_in_trips<abandoned_effect::booking>("abandoned-effect",
                                                    "a dead letter of booking.reserve");
}

TEST_CASE("the explorer finds a retry that charges under a new key") {
  require_found_in_trips<own_retry::booking>("own-retry", "charged once if booked");
}

TEST_CASE("the explorer finds a check and an act in separate messages") {
  require_found_in_lobby<check_then_act::player, check_then_act::room>("check-then-act",
                                                                       "never overfull");
}

TEST_CASE("the explorer finds a cleanup that forgets a request in flight") {
  require_found_in_lobby<pending_request::player, room>("pending-request", "silent players leave");
}
// NOLINTEND(bugprone-derived-method-shadowing-base-method)
