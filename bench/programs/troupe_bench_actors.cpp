// troupe-bench-actors: runs one measurement of durable actors and prints its results as JSON.
// bench/actors and bench/workflows combine them into comparisons.
#include <CLI/CLI.hpp>
#include <cstdio>
#include <utility>

#include "bench/durable/scenarios.hpp"

int main(int argc, char** argv) try {
  using namespace troupe::bench;
  CLI::App app("Measures durable actors, checks every response, and prints the results as JSON.");
  app.option_defaults()->always_capture_default();
  app.require_subcommand(1);

  call_settings load;
  bool is_http = false;
  auto* calls = app.add_subcommand("calls", "load running servers in a closed loop");
  calls->add_option("--endpoints", load.endpoints, "host:port,...")->delimiter(',')->required();
  calls->add_flag("--http", is_http, "use HTTP and the first endpoint");
  calls->add_option("--operation", load.operation, "see bench/durable/scenarios.hpp")
      ->check(CLI::IsMember({"put",       "call",  "keyed",         "send",      "restate",
                             "run",       "sleep", "restate-run",   "put-large", "large_string",
                             "large_map", "chain", "related-chain", "messages",  "timers",
                             "effects",   "watch", "valkey",        "postgres",  "row"}));
  calls->add_option("--steps", load.steps, "of a workflow")->check(CLI::Range(0, 999));
  calls->add_option("--clients", load.clients, "requests in flight")->check(CLI::Range(1, 16'384));
  calls->add_option("--keys", load.keys, "actors or keys")->check(CLI::Range(1, 100'000'000));
  calls->add_option("--seconds", load.seconds, "duration")->check(CLI::Range(0.1, 3'600.0));
  calls->add_option("--warmup", load.warmup_seconds, "seconds")->check(CLI::Range(0.0, 60.0));
  calls->add_option("--batch", load.batch, "calls in a request")->check(CLI::Range(0, 1'024));
  calls->add_flag("--lanes", load.has_lanes, "with --batch: use lanes, as the SDKs do");
  calls->add_flag("--fill", load.fill, "visit each key once; other runs need this first");

  fault_settings faults;
  auto* timers = app.add_subcommand("timers", "ten timers and a watcher per actor");
  auto* bank = app.add_subcommand("bank", "transfers under random kills and partitions");
  for (auto* scenario : {timers, bank}) {
    scenario->add_option("--program", faults.program, "troupe-bench-actors-node")->required();
    scenario->add_option("--actors", faults.actors, "actors")->check(CLI::Range(1, 30'000));
    scenario->add_option("--seconds", faults.seconds, "duration")->check(CLI::Range(1, 86'400));
  }
  timers->add_option("--failovers", faults.failovers, "leaders to kill")->check(CLI::Range(0, 999));
  bank->add_option("--seed", faults.seed, "chooses the transfers and faults");
  CLI11_PARSE(app, argc, argv);

  const bool is_database = load.operation == "valkey" || load.operation == "postgres";
  const auto results = *timers                     ? ring_timers(faults)
                       : *bank                     ? run_bank(faults)
                       : is_database               ? call_database(load)
                       : load.operation == "watch" ? watch_events(load)
                       : is_http                   ? call_http(load)
                                                   : call_native(load);
  const char* separator = "{";
  for (const auto& [name, value] : results) {
    std::printf("%s\"%s\": %.9g", std::exchange(separator, ", "), name.c_str(), value);
  }
  std::puts("}");
  return 0;
} catch (const std::exception& e) {
  std::fprintf(stderr, "troupe-bench-actors: %s\n", e.what());
  return 1;
}
