// troupe-bench-actors-node: a server with the apps that troupe-bench-actors loads. The environment
// variables BENCH_SHARDS and BANK_SHARDS give their shard counts. SMALL_SHARDS adds that many
// shards, in apps that nobody calls.
#include <algorithm>
#include <bit>
#include <cstdlib>

#include "bench/durable/bench_app.hpp"
#include "examples/bank/bank.hpp"
#include "troupe/server.hpp"
#ifdef TROUPE_SHARD_SEPARATOR  // not in the builds that `bench/actors builds` compares with
#include "bench/durable/related_app.hpp"
#endif

namespace {

int count_in(const char* variable, int otherwise) {
  const char* const text = std::getenv(variable);  // NOLINT(concurrency-mt-unsafe): no threads yet
  return text == nullptr ? otherwise : std::stoi(text);
}

}  // namespace

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape): ends the benchmark
  using namespace troupe::bench;
  troupe::server server{troupe::without_nacos};
  server.add(troupe::app(app_name)
                 .actors<counter, alarm_clock, large_string, large_map, requester, runner, tally>()
#ifdef TROUPE_SHARD_SEPARATOR
                 .actors<tenant_counter, tenant_requester>()
#endif
                 .effect<ping>(
                     [](const ping& /*request*/, const troupe::attempt& /*a*/) { return pong{}; })
                 .shards(count_in("BENCH_SHARDS", 1)));
  server.add(bank::app().shards(count_in("BANK_SHARDS", 1)));
  for (auto left = count_in("SMALL_SHARDS", 0); left > 0;) {
    const auto shards =
        static_cast<int>(std::min(std::bit_floor(static_cast<unsigned>(left)), 256U));
    server.add(troupe::app("small" + std::to_string(left)).actors<counter>().shards(shards));
    left -= shards;
  }
  return server.run(argc, argv);
}
