// A server for tests of an operator's commands. Its app `unruly` has UNRULY_SHARDS shards (default
// 4), and actors that loop without end, fail, and start effects that never succeed.
#include <cstdlib>
#include <stdexcept>
#include <string>
#include <thread>
#include <troupe/actor.hpp>
#include <troupe/server.hpp>
#include <vector>

namespace {

// clang-format off
struct flood  { std::string load; TROUPE_FIELDS(flood, load) };
struct ask    { std::string whom; TROUPE_FIELDS(ask, whom) };
struct post   { std::string to;   TROUPE_FIELDS(post, to) };
struct remind { std::string name; TROUPE_FIELDS(remind, name) };
struct parcel { TROUPE_FIELDS(parcel) };
struct unlock { TROUPE_FIELDS(unlock) };
struct ping   { TROUPE_FIELDS(ping) };
struct order  { bool hangs = false; TROUPE_FIELDS(order, hangs) };
struct stall  { TROUPE_FIELDS(stall) };
struct charge { TROUPE_FIELDS(charge) };
// clang-format on

struct worker {
  bool is_open = false;
  int parcels = 0;
  std::vector<std::string> responses;  ///< "ok", or the error's message
  TROUPE_FIELDS(worker, is_open, parcels, responses)
  using api = troupe::list<flood, ask, post, remind, unlock, ping, order>;
  using internal = troupe::list<parcel, troupe::response_of<void>>;

  void on(troupe::context& c, const flood& m) {
    for (int i = 0; i < 4; ++i) c.send<worker>(c.key(), m);
  }
  void on(troupe::context& c, const ask& m) { c.request<worker>(m.whom, ping{}); }
  void on(troupe::context& c, const post& m) { c.send<worker>(m.to, parcel{}); }
  void on(troupe::context& c, const remind& m) {
    c.set_timer(m.name, std::chrono::hours(24), parcel{});
  }
  void on(troupe::context& /*c*/, unlock /*m*/) { is_open = true; }
  void on(troupe::context& /*c*/, ping /*m*/) {}
  void on(troupe::context& c, order m) { m.hangs ? c.effect(stall{}) : c.effect(charge{}); }
  troupe::outcome<void> on(troupe::context& c, parcel /*m*/) {
    if (!is_open) return troupe::reject(c.key() + " is locked");
    ++parcels;
    return {};
  }
  void on(troupe::context& /*c*/, const troupe::response_of<void>& r) {
    responses.push_back(r ? "ok" : r.error().message);
  }
};

}  // namespace

int main(int argc, char** argv) {
  const char* const shards = std::getenv("UNRULY_SHARDS");
  const auto fail = [](const charge& /*e*/, const troupe::attempt& /*a*/) {
    throw std::runtime_error("the <b>bank</b> is down");
  };
  const auto hang = [](const stall& /*e*/, const troupe::attempt& /*a*/) {
    std::this_thread::sleep_for(std::chrono::hours(1));
  };
  return troupe::server{troupe::without_nacos}
      .add(troupe::app("unruly")
               .actors<worker>()
               .effect<charge>(fail)
               .effect<stall>(hang, {.timeout = std::chrono::milliseconds(100)})
               .shards(shards == nullptr ? 4 : std::stoi(shards)))
      .run(argc, argv);
}
