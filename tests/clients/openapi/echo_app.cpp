// A server for the OpenAPI tests. Its app `native` returns every kind of value, and has a workflow.
#include <array>
#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <troupe/actor.hpp>
#include <troupe/server.hpp>
#include <troupe/workflow.hpp>
#include <variant>
#include <vector>

namespace {

enum class colour : std::uint8_t { red, green };
TROUPE_ENUM(colour, red, green)

struct part {
  std::string name;
  std::vector<part> inner;
  TROUPE_FIELDS(part, name, inner)
};

struct store {
  std::int64_t low = 0, high = 0;
  std::uint64_t ticket = 0;
  std::uint32_t count = 0;
  std::int8_t tiny = 0;
  bool flag = false;
  double real = 0;
  float ratio = 0;
  std::string text;
  troupe::raft::bytes data;
  std::chrono::seconds pause{0};
  colour shade = colour::red;
  std::optional<colour> tint;
  std::optional<int> limit = 7;
  std::optional<part> spare;
  std::vector<std::optional<std::string>> notes;
  std::array<std::int64_t, 2> pair{};
  std::set<std::string> words;
  std::map<std::string, part> named;
  std::map<std::uint64_t, std::int64_t> numbered;
  std::variant<std::monostate, std::int64_t, part> either;
  TROUPE_FIELDS(store, low, high, ticket, count, tiny, flag, real, ratio, text, data, pause, shade,
                tint, limit, spare, notes, pair, words, named, numbered, either)
};

// clang-format off
struct issue   { std::uint64_t ticket = 0; TROUPE_FIELDS(issue, ticket) };
struct mean    { double sum = 0; int count = 0; TROUPE_FIELDS(mean, sum, count) };
struct find    { std::string name; TROUPE_FIELDS(find, name) };
struct fail    { TROUPE_FIELDS(fail) };
struct approve { TROUPE_FIELDS(approve) };
// clang-format on

struct box {
  std::uint64_t ticket = 0;
  std::optional<colour> tint;
  TROUPE_FIELDS(box, ticket, tint)
  TROUPE_INDEXED_FIELDS(ticket, tint)
  using api = troupe::list<store, issue, mean, find, fail>;
  using event = issue;

  store on(troupe::context& /*c*/, const store& m) {
    tint = m.tint;
    return m;
  }
  std::uint64_t on(troupe::context& c, issue m) {
    c.publish(m);
    return ticket = m.ticket;
  }
  troupe::outcome<bool> on(troupe::context& /*c*/, fail /*m*/) { return troupe::reject("no"); }
  [[nodiscard]] double on(const troupe::context& /*c*/, mean m) const { return m.sum / m.count; }
  [[nodiscard]] std::optional<part> on(const troupe::context& /*c*/, const find& m) const {
    return m.name.empty() ? std::nullopt : std::optional(part{m.name, {}});
  }
};

struct job {
  TROUPE_FIELDS(job)
  using signals = troupe::list<approve>;

  static std::uint64_t run(troupe::workflow& w, const issue& in) {
    w.signal<approve>().get();
    return in.ticket;
  }
};

}  // namespace

int main(int argc, char** argv) {
  return troupe::server{}.add(troupe::app("native").actors<box>().workflows<job>()).run(argc, argv);
}
