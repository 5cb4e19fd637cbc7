// A server with two apps of one actor type, whose handlers can crash the process or hang. With the
// environment variable APP_IS_FIXED it stands for the program after a fix.
//
// `crashing_app whoami ADDRESS USER PASSWORD KEY` is a native client that prints its caller().
#include <unistd.h>

#include <cstdlib>
#include <iostream>
#include <troupe/actor.hpp>
#include <troupe/client.hpp>
#include <troupe/server.hpp>

namespace {

const bool is_fixed = std::getenv("APP_IS_FIXED") != nullptr;

struct add {
  bool crashes = false;
  bool in_timer = false;
  TROUPE_FIELDS(add, crashes, in_timer)
};

struct hang {
  TROUPE_FIELDS(hang)
};

struct whoami {
  TROUPE_FIELDS(whoami)
};

struct counter {
  int total = 0;
  TROUPE_FIELDS(counter, total)
  using api = troupe::list<add, hang, whoami>;

  int on(troupe::context& c, add m) {
    if (m.in_timer) {
      c.set_timer("add", std::chrono::milliseconds{0}, add{m.crashes});
      return total;
    }
    if (m.crashes && !is_fixed) std::abort();
    return ++total;
  }
  void on(troupe::context& c, hang m) { c.effect(m); }
  std::string on(troupe::context& c, whoami /*m*/) { return c.caller(); }
};

troupe::app counters(const char* name) {
  return troupe::app(name).actors<counter>().effect<hang>([](hang, const troupe::attempt& a) {
    std::cerr << "hanging with traceparent " + a.traceparent + '\n';
    for (;;) ::pause();
  });
}

int print_caller(char** given) {
  troupe::client_options options;
  options.endpoints = {given[0]};
  options.user = given[1];
  options.password = given[2];
  const auto client = troupe::client::connect(options);
  if (!client) return 1;
  const auto caller = troupe::ref<counter>(**client, "first", given[3]).call(whoami{}).get();
  std::cout << (caller ? *caller : caller.error().message);
  return 0;
}

}  // namespace

int main(int argc, char** argv) {
  if (argc == 6 && std::string(argv[1]) == "whoami") return print_caller(argv + 2);
  return troupe::server{troupe::without_nacos}
      .add(counters("first"))
      .add(counters("second"))
      .run(argc, argv);
}
