// troupe-bench-nacos: loads any Nacos-compatible server, checks its responses, and prints one line
// of JSON. bench/peers combines its runs into comparisons.
#include <sys/resource.h>

#include <CLI/CLI.hpp>
#include <iostream>

#include "bench/nacos/loads.hpp"

namespace {

using namespace troupe::bench::nacos;

void describe(CLI::App& app, settings& s) {
  app.option_defaults()->always_capture_default();
  app.add_option("--load", s.load,
                 "query: list a service; read, publish: a configuration; ephemeral, persistent: "
                 "register an instance; push: a changed service reaches its subscribers")
      ->check(CLI::IsMember({"query", "read", "publish", "ephemeral", "persistent", "push"}));
  app.add_option("--endpoints", s.endpoints, "host:port,... of the gRPC ports")
      ->delimiter(',')
      ->required();
  auto* http = app.add_option("--http", s.http_endpoints, "query, read: use these HTTP ports");
  app.add_option("--writer", s.writer, "push: the gRPC port for changes (default: the first)");
  app.add_option("--pids", s.pids, "server processes, for CPU time and memory")->delimiter(',');
  app.add_option("--connections", s.connections, "clients")->check(CLI::Range(1, 30'000));
  app.add_option("--depth", s.depth, "calls in flight per client")
      ->check(CLI::Range(1, 32))
      ->excludes(http->delimiter(','));
  app.add_option("--instances", s.instances, "query, push: instances of a service")
      ->check(CLI::Range(1, 100'000));
  app.add_option("--services", s.services, "registrations: services that eight clients share")
      ->check(CLI::Range(32, 1'000'000));
  app.add_option("--bytes", s.bytes, "size of a configuration")->check(CLI::Range(0, 8 << 20));
  app.add_option("--write-every", s.write_every, "query, read: one of N operations is a write");
  app.add_flag("--linearizable", s.is_linearizable, "fail on a stale response");
  app.add_option("--seconds", s.measured_s, "measured time")->check(CLI::Range(0.1, 3'600.0));
  app.add_option("--warmup", s.warmup_s, "warm-up time")->check(CLI::Range(0.0, 3'600.0));
  app.add_option("--timeout", s.timeout_s, "seconds to wait for a response or for replication")
      ->check(CLI::Range(0.1, 3'600.0));
  app.add_option("--tag", s.tag, "part of all names; ephemeral instances need a new one per run");
  app.add_option("--persistent-type", s.persistent_type, "r-nacos needs InstanceRequest");
}

void raise_file_limit() {
  rlimit files{};
  getrlimit(RLIMIT_NOFILE, &files);
  files.rlim_cur = files.rlim_max;
  setrlimit(RLIMIT_NOFILE, &files);
}

}  // namespace

int main(int argc, char** argv) try {
  CLI::App app("Loads a Nacos-compatible server. Exits with 1 if a response was wrong or missing.");
  settings s;
  describe(app, s);
  CLI11_PARSE(app, argc, argv);
  const bool is_read = s.load == "query" || s.load == "read";
  if (!is_read && (!s.http_endpoints.empty() || s.write_every > 0 || s.is_linearizable)) {
    throw std::runtime_error("--http, --write-every and --linearizable need --load query or read");
  }
  raise_file_limit();
  measurement measured(s);
  (is_read ? run_reads : s.load == "push" ? run_pushes : run_writes)(s, measured);
  std::cout << measured.as_json() << '\n';
  if (const auto problem = measured.problem(); !problem.empty()) throw std::runtime_error(problem);
  return 0;
} catch (const std::exception& e) {
  std::cerr << "troupe-bench-nacos: " << e.what() << '\n';
  return 1;
}
