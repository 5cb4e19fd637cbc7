// A server for the console's tests. The actor type of the app `sample` has every plain kind of
// field, a timer, events, and a message that becomes a dead letter while the actor is closed. The
// app `shipping` has a workflow that can get stuck, and an actor with an enum and a variant. With
// CONFORMANCE, it has the app of conformance_app.hpp instead.
#include <cstdint>
#include <cstdlib>
#include <mutex>
#include <set>
#include <stdexcept>
#include <troupe/actor.hpp>
#include <troupe/server.hpp>
#include <troupe/workflow.hpp>
#include <variant>

#include "tests/process/conformance_app.hpp"

namespace {

struct owner {
  std::string name = "nobody";
  TROUPE_FIELDS(owner, name)
};

struct record {
  std::string text = "hello";
  std::int64_t lowest = 0;
  std::uint64_t highest = UINT64_MAX;
  double ratio = 0.5;
  bool is_open = false;
  std::optional<int> limit = 7;
  std::vector<std::int64_t> numbers;
  std::map<std::string, std::string> labels;
  owner held_by;
  TROUPE_FIELDS(record, text, lowest, highest, ratio, is_open, limit, numbers, labels, held_by)
};

// clang-format off
struct parcel { std::int64_t weight = 0; TROUPE_FIELDS(parcel, weight) };
struct post   { std::int64_t weight = 0; TROUPE_FIELDS(post, weight) };
struct remind { std::string timer;       TROUPE_FIELDS(remind, timer) };
struct load   { TROUPE_FIELDS(load) };
// clang-format on

struct box {
  record content;
  std::int64_t received = 0;
  TROUPE_FIELDS(box, content, received)
  using api = troupe::list<record, post, remind, load>;
  using internal = troupe::list<parcel>;
  using event = record;

  void on(troupe::context& c, const record& m) { c.publish(content = m); }
  void on(troupe::context& c, post m) { c.send<box>(c.key(), parcel{m.weight}); }
  void on(troupe::context& c, const remind& m) {
    c.set_timer(m.timer, std::chrono::hours(24), parcel{1});
  }
  troupe::outcome<std::int64_t> on(troupe::context& /*c*/, parcel m) {
    if (!content.is_open) return troupe::reject("closed: " + content.text);
    return received += m.weight;
  }
  [[nodiscard]] record on(const troupe::context& /*c*/, load /*m*/) const { return content; }
};

enum class speed : std::uint8_t { standard, express };
TROUPE_ENUM(speed, standard, express)

struct route {
  speed pace = speed::standard;
  std::optional<speed> fallback;
  std::variant<std::int64_t, owner> to;
  TROUPE_FIELDS(route, pace, fallback, to)
};

// clang-format off
struct take     { TROUPE_FIELDS(take) };
struct order    { std::string item, fault; TROUPE_FIELDS(order, item, fault) };
struct approve  { std::string by; speed pace{}; TROUPE_FIELDS(approve, by, pace) };
struct pack     { std::string item; using result = std::string; TROUPE_FIELDS(pack, item) };
struct dispatch { speed pace{}; bool times_out = false; TROUPE_FIELDS(dispatch, pace, times_out) };
// clang-format on

struct depot {
  std::int64_t taken = 0;
  route last;
  TROUPE_FIELDS(depot, taken, last)
  using api = troupe::list<route>;
  using internal = troupe::list<take>;

  route on(troupe::context& /*c*/, const route& m) { return last = m; }
  std::int64_t on(troupe::context& /*c*/, take /*m*/) { return ++taken; }
};

/// The fault "timeout" makes a run stuck until it is resumed, and "bug" makes it stuck permanently.
struct shipment {
  TROUPE_FIELDS(shipment)
  using signals = troupe::list<approve>;

  static std::string run(troupe::workflow& w, const order& in) {
    w.call<depot>("main", take{}).get();
    const auto packed = w.effect(pack{in.item}).get();
    if (in.fault == "bug") throw std::logic_error("cannot ship " + in.item);
    const auto approval = w.signal<approve>().get_for(std::chrono::hours(48));
    if (!approval) throw troupe::step_failed("not approved");
    w.effect(dispatch{approval->pace, in.fault == "timeout"}).get();
    return packed + ", approved by " + approval->by;
  }
};

std::string pack_item(const pack& request, const troupe::attempt& /*attempt*/) {
  if (request.item == "piano") throw std::runtime_error("no box is large enough");
  return "box of " + request.item;
}

void call_carrier(dispatch request, const troupe::attempt& attempt) {
  static std::mutex mutex;
  static std::set<std::string> seen;
  const std::scoped_lock lock(mutex);
  if (request.times_out && seen.insert(attempt.key).second) {
    throw std::runtime_error("the carrier did not respond");
  }
}

troupe::app shipping() {
  return troupe::app("shipping")
      .actors<depot>()
      .workflows<shipment>()
      .effect<pack>(&pack_item)
      .effect<dispatch>(&call_carrier, {.retries = 0});
}

}  // namespace

int main(int argc, char** argv) {
  if (std::getenv("CONFORMANCE") != nullptr) {
    return troupe::server{troupe::without_nacos}.add(conformance::app()).run(argc, argv);
  }
  return troupe::server{troupe::without_nacos}
      .add(troupe::app("sample").actors<box>())
      .add(shipping())
      .run(argc, argv);
}
