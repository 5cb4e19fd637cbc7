// A server with the app `desk`, whose actors have indexes, a start message, a schedule and a log.
// With LISTING_MANUAL, it has the app of docs/cookbook/find-and-expire.md instead.
#include <chrono>
#include <cstdint>
#include <cstdlib>
#include <optional>
#include <string>
#include <thread>
#include <troupe/actor.hpp>
#include <troupe/server.hpp>

#include "examples/cookbook/found_actors.hpp"

namespace {

enum class stage : std::uint8_t { open, closed };
TROUPE_ENUM(stage, open, closed)

struct edit {
  stage phase = stage::open;
  std::optional<std::string> owner;
  int limit = 0;
  TROUPE_FIELDS(edit, phase, owner, limit)
};

// clang-format off
struct say   { std::string text; int sleep_ms = 0; TROUPE_FIELDS(say, text, sleep_ms) };
struct begin { TROUPE_FIELDS(begin) };
// clang-format on

struct ticket {
  stage phase = stage::open;
  std::optional<std::string> owner;
  int limit = 0;
  int edits = 0;
  TROUPE_FIELDS(ticket, phase, owner, limit, edits)
  TROUPE_INDEXED_FIELDS(phase, owner, limit)
  using api = troupe::list<edit>;

  void on(troupe::context& /*c*/, const edit& m) { *this = {m.phase, m.owner, m.limit, edits + 1}; }
};

struct clerk {
  TROUPE_FIELDS(clerk)
  using api = troupe::list<say>;
  using internal = troupe::list<begin>;

  void on(troupe::context& c, begin /*m*/) { c.set_repeating_timer("leap", "0 0 29 feb *", say{}); }
  void on(troupe::context& c, const say& m) {
    std::this_thread::sleep_for(std::chrono::milliseconds(m.sleep_ms));
    c.log(m.text);
  }
};

}  // namespace

int main(int argc, char** argv) {
  if (std::getenv("LISTING_MANUAL") != nullptr) {
    return troupe::server{troupe::without_nacos}.add(found_actors::app()).run(argc, argv);
  }
  return troupe::server{troupe::without_nacos}
      .add(troupe::app("desk").actors<ticket, clerk>().shards(4).start<clerk>("c", begin{}))
      .run(argc, argv);
}
