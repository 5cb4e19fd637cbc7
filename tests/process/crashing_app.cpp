// A server with two apps whose handlers can crash the process or hang. With the environment
// variable APP_IS_FIXED it stands for the program after a fix. APP_IS_SHARDED gives the second app
// two shards.
//
// `crashing_app whoami ADDRESS USER PASSWORD KEY` is a native client that prints its caller().
#include <unistd.h>

#include <cstdlib>
#include <exception>
#include <filesystem>
#include <iostream>
#include <thread>
#include <troupe/actor.hpp>
#include <troupe/client.hpp>
#include <troupe/server.hpp>
#include <troupe/workflow.hpp>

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

// NOLINTNEXTLINE(misc-no-recursion): it overflows the stack on purpose
int recurse(const volatile int* outer) {
  const volatile int depth = *outer + 1;
  return depth == 0 ? 0 : recurse(&depth) + depth;
}

/// `fault` is empty, "overflow", or a folder in which to wait for a file named after this process.
void commit_fault(const std::string& fault) {
  if (is_fixed || fault.empty()) return;
  if (const int depth = 0; fault == "overflow") std::cerr << recurse(&depth);
  while (!std::filesystem::exists(fault + '/' + std::to_string(::getpid()))) {
    std::this_thread::sleep_for(std::chrono::milliseconds{10});
  }
}

struct risky_add {
  std::string fault;
  TROUPE_FIELDS(risky_add, fault)
};

struct risky_read {
  std::string fault;
  TROUPE_FIELDS(risky_read, fault)
};

/// Adds to three actors in one entry, with the fault in the second.
struct spread {
  std::string fault;
  TROUPE_FIELDS(spread, fault)
};

struct counter {
  int total = 0;
  TROUPE_FIELDS(counter, total)
  using api = troupe::list<add, hang, whoami, risky_add, risky_read, spread>;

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
  int on(troupe::context& /*c*/, const risky_add& m) {
    commit_fault(m.fault);
    return ++total;
  }
  int on(const troupe::context& /*c*/, const risky_read& m) const {
    commit_fault(m.fault);
    return total;
  }
  void on(troupe::context& c, const spread& m) {
    c.send<counter>("before", risky_add{});
    c.send<counter>("bad; $(key)", risky_add{m.fault});
    c.send<counter>("after", risky_add{});
  }
};

struct job {
  bool terminates = false;
  TROUPE_FIELDS(job, terminates)
};

struct work {
  TROUPE_FIELDS(work)
};

/// Both mistakes are made when the result of the first step arrives.
struct task {
  TROUPE_FIELDS(task)

  static void run(troupe::workflow& w, const job& given) {
    w.effect(work{}).get();
    if (given.terminates) std::terminate();
    for (;;) static_cast<void>(w.random());
  }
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
      .add(counters("second")
               .shards(std::getenv("APP_IS_SHARDED") != nullptr ? 2 : 1)
               .workflows<task>()
               .effect<work>([](work, const troupe::attempt&) {}))
      .run(argc, argv);
}
