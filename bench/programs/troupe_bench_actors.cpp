// troupe-bench-actors: the rate of calls to durable actors beside that of key-value writes, from
// one native client to the same three server processes on loopback. `troupe-bench-actors serve
// FLAGS` is such a server, with the app `counters`.
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <atomic>
#include <csignal>
#include <cstdio>
#include <filesystem>
#include <latch>
#include <mutex>
#include <thread>

#include "bench/latency_histogram.hpp"
#include "processors/key_value.hpp"
#include "processors/key_value_messages.hpp"
#include "troupe/actor.hpp"
#include "troupe/client.hpp"
#include "troupe/server.hpp"

namespace {

using clock_type = std::chrono::steady_clock;

struct increment {
  int by = 0;
  TROUPE_FIELDS(increment, by)
};

struct counter {
  std::int64_t total = 0;
  TROUPE_FIELDS(counter, total)
  using api = troupe::list<increment>;
  std::int64_t on(troupe::context&, increment m) { return total += m.by; }
};

struct arguments {
  std::ptrdiff_t callers = 256;
  std::uint64_t keys = 100'000;
  int seconds = 5;
  int rounds = 3;
  int port = 7701;
  std::string directory = "build";
};

/// Three child processes, and their data.
class servers {
 public:
  explicit servers(const arguments& given)
      : root_(given.directory + "/bench-actors-" + std::to_string(getpid())) {
    const auto address = [&](int offset) {
      return "127.0.0.1:" + std::to_string(given.port + offset);
    };
    endpoints = {address(0), address(1), address(2)};
    const auto members = "1=" + address(0) + ",2=" + address(1) + ",3=" + address(2);
    for (int i = 0; i < 3; ++i) {
      const auto id = std::to_string(i + 1);
      const auto data = root_ / id;
      const auto http = address(3 + i);
      const auto child = fork();
      if (child > 0) children_.push_back(child);
      if (child != 0) continue;
      prctl(PR_SET_PDEATHSIG, SIGKILL);
      execl("/proc/self/exe", "troupe-bench-actors", "serve", "--node-id", id.c_str(), "--members",
            members.c_str(), "--http", http.c_str(), "--data-dir", data.c_str(), "--log-level",
            "error", nullptr);
      _exit(3);
    }
  }
  servers(const servers&) = delete;
  servers& operator=(const servers&) = delete;
  ~servers() {
    for (const auto child : children_) kill(child, SIGKILL);
    for (const auto child : children_) waitpid(child, nullptr, 0);
    std::error_code ignored;
    std::filesystem::remove_all(root_, ignored);
  }

  std::vector<std::string> endpoints;

 private:
  std::filesystem::path root_;
  std::vector<pid_t> children_;
};

/// Sends one request for the key with this number, and reports whether it succeeded.
using sender = std::function<void(std::uint64_t key, std::function<void(bool)> done)>;

/// Each caller has one request in flight. A caller ends at its first failure.
class closed_loop {
 public:
  closed_loop(const arguments& given, sender send)
      : given_(given), send_(std::move(send)), callers_(given.callers) {}

  /// Prints a line and returns the rate; 0 if a request failed.
  double run(const char* name) {
    const auto began = clock_type::now();
    end_ = began + std::chrono::seconds(given_.seconds);
    for (std::ptrdiff_t i = 0; i < given_.callers; ++i) send_next();
    callers_.wait();
    const std::chrono::duration<double> took = clock_type::now() - began;
    const auto rate = static_cast<double>(latencies_.count()) / took.count();
    const auto ms = [this](double fraction) {
      return std::chrono::duration<double, std::milli>(latencies_.percentile(fraction)).count();
    };
    std::printf("%-12s %8.0f/s  p50 %6.2f ms  p99 %6.2f ms  %d failed\n", name, rate, ms(0.5),
                ms(0.99), failed_.load());
    return failed_ == 0 ? rate : 0;
  }

 private:
  void send_next() {
    constexpr std::uint64_t stride = 2'654'435'761;  // a prime, so all keys take turns
    send_(sent_++ * stride % given_.keys, [this, sent = clock_type::now()](bool has_succeeded) {
      const auto now = clock_type::now();
      if (has_succeeded) {
        const std::lock_guard lock(mutex_);
        latencies_.record(now - sent);
      } else {
        ++failed_;
      }
      if (has_succeeded && now < end_) return send_next();
      callers_.count_down();
    });
  }

  const arguments& given_;
  const sender send_;
  std::latch callers_;
  clock_type::time_point end_;
  std::atomic<std::uint64_t> sent_ = 0;
  std::atomic<int> failed_ = 0;
  std::mutex mutex_;
  troupe::bench::latency_histogram latencies_;
};

int measure(const arguments& given) {
  namespace kv = troupe::processors::kv;
  const servers cluster(given);
  troupe::client_options options;
  options.endpoints = cluster.endpoints;
  const auto client = troupe::client::connect(options);
  if (!client) return 2;
  const auto store = (*client)->group(troupe::processors::key_value().group());
  const sender put = [&](std::uint64_t key, auto done) {
    store.propose(troupe::raft::bytes(kv::encode(kv::put{std::to_string(key), "12345678", {}})), {},
                  [done = std::move(done)](const troupe::result& r) { done(r.has_value()); });
  };
  const sender call = [&](std::uint64_t key, auto done) {
    troupe::ref<counter>(**client, "counters", std::to_string(key))
        .call(increment{1}, {}, [done = std::move(done)](const auto& r) { done(r.has_value()); });
  };

  // A server that is starting may not have the groups yet.
  const auto deadline = clock_type::now() + std::chrono::seconds(30);
  while (!troupe::ref<counter>(**client, "counters", "0").call(increment{1}).get()) {
    if (clock_type::now() > deadline) {
      std::fputs("troupe-bench-actors: the servers did not start\n", stderr);
      return 3;
    }
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
  }
  for (int round = 0; round < given.rounds; ++round) {
    const auto puts = closed_loop(given, put).run("kv puts");
    const auto calls = closed_loop(given, call).run("actor calls");
    if (puts == 0 || calls == 0) return 1;
    std::printf("calls / puts %8.2f\n", calls / puts);
  }
  return 0;
}

}  // namespace

int main(int argc, char** argv) try {
  if (argc > 1 && std::string_view(argv[1]) == "serve") {
    return troupe::server{troupe::without_nacos}
        .add(troupe::app("counters").actors<counter>())
        .run(argc - 1, argv + 1);
  }
  arguments given;
  CLI::App app("Compares calls to durable actors with key-value writes, on three local servers.");
  app.option_defaults()->always_capture_default();
  app.add_option("--callers", given.callers, "requests in flight")->check(CLI::Range(1, 16'384));
  app.add_option("--keys", given.keys, "actors, and keys")->check(CLI::PositiveNumber);
  app.add_option("--seconds", given.seconds, "per measurement")->check(CLI::Range(1, 3'600));
  app.add_option("--rounds", given.rounds, "of both measurements")->check(CLI::Range(1, 1'000));
  app.add_option("--port", given.port, "the first of six")->check(CLI::Range(1, 65'530));
  app.add_option("--directory", given.directory, "parent directory for data");
  CLI11_PARSE(app, argc, argv);
  return measure(given);
} catch (const std::exception& e) {
  std::fprintf(stderr, "troupe-bench-actors: %s\n", e.what());
  return 3;
}
