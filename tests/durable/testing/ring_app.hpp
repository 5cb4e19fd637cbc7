// ring_app: actors in a ring whose one command uses every feature of a shard, and which record
// everything that comes of it. Independent of how it is checked.
#pragma once

#include <chrono>
#include <string>
#include <vector>

#include "troupe/actor.hpp"

namespace troupe::durable::scenarios::ring {

// clang-format off
struct step    { std::string next; bool rejects = false; TROUPE_FIELDS(step, next, rejects) };
struct note    { int number = 0; TROUPE_FIELDS(note, number) };
struct ask     { int number = 0; TROUPE_FIELDS(ask, number) };
struct echoed  { int number = 0; TROUPE_FIELDS(echoed, number) };
struct alarm   { int number = 0; TROUPE_FIELDS(alarm, number) };
struct job     { int number = 0; TROUPE_FIELDS(job, number) };
struct done    { int number = 0; TROUPE_FIELDS(done, number) };
struct stepped { int number = 0; TROUPE_FIELDS(stepped, number) };
struct count   { TROUPE_FIELDS(count) };
struct recall  { std::string what; TROUPE_FIELDS(recall, what) };
// clang-format on

struct member {
  int steps = 0;
  int records = 0;
  TROUPE_FIELDS(member, steps, records)
  using api = list<step, count, recall>;
  using internal = list<note, ask, alarm, response_of<echoed>, response_of<done>>;
  using event = stepped;

  outcome<int> on(context& c, const step& m) {
    // A rejected step uses the number 0, which must never show up anywhere.
    const int number = m.rejects ? 0 : steps + 1;
    ++steps;
    c.send<member>(m.next, note{number});
    c.request<member>(m.next, ask{number});
    c.set_timer(std::to_string(number), std::chrono::milliseconds(c.random() % 5000),
                alarm{number});
    c.effect(job{number});
    c.publish(stepped{number});
    if (m.rejects) return reject("as requested");
    return number;
  }
  void on(context& c, note m) { record(c, "messages", m.number); }
  echoed on(context& /*c*/, ask m) { return {m.number}; }
  void on(context& c, alarm m) { record(c, "timers", m.number); }
  void on(context& c, const response_of<echoed>& r) { record(c, "responses", r ? r->number : -1); }
  void on(context& c, const response_of<done>& r) { record(c, "results", r ? r->number : -1); }

  int on(const context& /*c*/, count /*m*/) const { return steps; }
  /// In the order in which they were handled.
  std::vector<int> on(const context& c, const recall& m) const {
    std::vector<int> all;
    c.table<int>(m.what).scan("", [&](std::string_view /*key*/, int number) {
      all.push_back(number);
      return true;
    });
    return all;
  }

  void record(context& c, const char* what, int number) {
    c.table<int>(what).put(std::to_string(1'000'000 + records++), number);
  }
};

inline done run_job(job m, const attempt& /*current*/) {
  return {m.number};
}

inline app ring_app() {
  return app("ring").actors<member>().effect<job>(&run_job);
}

}  // namespace troupe::durable::scenarios::ring
