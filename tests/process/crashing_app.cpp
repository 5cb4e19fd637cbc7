// A server with two apps of one actor type, whose `add` command can crash the process. With the
// environment variable APP_IS_FIXED it stands for the program after a fix.
#include <cstdlib>
#include <troupe/actor.hpp>
#include <troupe/server.hpp>

namespace {

const bool is_fixed = std::getenv("APP_IS_FIXED") != nullptr;

struct add {
  bool crashes = false;
  TROUPE_FIELDS(add, crashes)
};

struct counter {
  int total = 0;
  TROUPE_FIELDS(counter, total)
  using api = troupe::list<add>;

  int on(troupe::context& /*c*/, add m) {
    if (m.crashes && !is_fixed) std::abort();
    return ++total;
  }
};

}  // namespace

int main(int argc, char** argv) {
  return troupe::server{troupe::without_nacos}
      .add(troupe::app("first").actors<counter>())
      .add(troupe::app("second").actors<counter>())
      .run(argc, argv);
}
