// troupe-bench-neighbour: one load of bench/neighbour. A line on its input ends the warm-up. At the
// end of the input it waits for the pending requests, and prints its results as one line of JSON.
#include <boost/asio/executor_work_guard.hpp>
#include <cstdlib>
#include <iostream>
#include <span>
#include <thread>

#include "bench/tenant_loads/loads.hpp"
#include "troupe/client.hpp"

namespace {

using namespace troupe;
using namespace std::chrono_literals;

constexpr const char* usage = R"(usage: troupe-bench-neighbour PEER_ADDRESS LOAD, with one of
  quiet PER_SECOND GROUP HTTP_PORT GROUP HTTP_PORT
  writes GROUP IN_FLIGHT VALUE_BYTES KEYS
  scans GROUP IN_FLIGHT
  waits GROUP IN_FLIGHT AFTER
  repeat HTTP_PORT TARGET CONNECTIONS
  idle HTTP_PORT TARGET CONNECTIONS
)";

/// Longer than the timeout of any request that is awaited.
constexpr auto drain_time_max = 11s;

/// False if the words name no load.
bool start(bench::load_context& context, client& cluster, std::span<const std::string> words) {
  const auto is = [words](const char* load, std::size_t arguments) {
    return words[0] == load && words.size() == 1 + arguments;
  };
  const auto number = [words](std::size_t at) { return std::stoul(words[at]); };
  const auto port = [number](std::size_t at) { return static_cast<std::uint16_t>(number(at)); };
  if (is("quiet", 5)) {
    bench::pace_requests(context,
                         {{cluster.group(words[2]), port(3)}, {cluster.group(words[4]), port(5)}},
                         std::stod(words[1]));
  } else if (is("writes", 4)) {
    bench::flood_writes(context, cluster.group(words[1]), number(2), number(3), number(4));
  } else if (is("scans", 2)) {
    bench::flood_queries(context, cluster.group(words[1]), number(2), "scan", {.timeout = 10s});
  } else if (is("waits", 3)) {
    bench::flood_queries(context, cluster.group(words[1]), number(2), "get none",
                         {.timeout = 50s, .after = raft::log_index{number(3)}});
  } else if (is("repeat", 3) || is("idle", 3)) {
    bench::flood_http(context, port(1), words[2], number(3), words[0] == "repeat");
  } else {
    return false;
  }
  return true;
}

}  // namespace

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape): ends the benchmark
  const std::vector<std::string> words(argv + 1, argv + argc);
  bench::load_context context;
  auto cluster = client::connect(
      {.endpoints = {words.size() < 2 ? "" : words[0]}, .cluster = {}, .user = {}, .password = {}});
  if (!cluster || !start(context, **cluster, std::span(words).subspan(1))) {
    std::cerr << usage;
    return 2;
  }
  const auto work = boost::asio::make_work_guard(context.io);
  std::thread([&context] { context.io.run(); }).detach();

  for (std::string line; std::getline(std::cin, line);) context.results.start();
  context.is_stopping = true;
  // A quiet tenant's slowest requests are among those that are still pending.
  const bool is_quiet = words[1] == "quiet";
  if (!is_quiet) context.results.stop();
  const auto end = bench::tally::clock::now() + drain_time_max;
  while (context.pending > 0 && bench::tally::clock::now() < end) std::this_thread::sleep_for(10ms);
  if (is_quiet) context.results.stop();
  std::cout << R"({"held":)" << context.held << R"(,"unanswered":)" << context.pending
            << R"(,"series":)" << context.results.as_json() << '}' << std::endl;
  std::_Exit(0);  // The other threads still use the context.
}
