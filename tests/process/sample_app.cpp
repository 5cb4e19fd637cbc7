// A server for the console's tests: its one actor type has every kind of field, a timer, events,
// and a message that becomes a dead letter while the actor is closed.
#include <cstdint>
#include <troupe/actor.hpp>
#include <troupe/server.hpp>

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

}  // namespace

int main(int argc, char** argv) {
  return troupe::server{troupe::without_nacos}
      .add(troupe::app("sample").actors<box>())
      .run(argc, argv);
}
