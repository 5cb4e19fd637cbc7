// troupe-bench-actors-workflows: the server that bench/workflows loads. It is separate from
// troupe-bench-actors-node, which is compared with releases that have no workflows.
#include "bench/durable/chain_app.hpp"
#include "troupe/server.hpp"

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape): ends the benchmark
  using namespace troupe::bench;
  const auto add = [](const add_one& request, const troupe::attempt&) { return request.value + 1; };
  troupe::server server{troupe::without_nacos};
  // As many steps at once as the peers run. The default of 16 would bound each commit's batch.
  const troupe::effect_options options{.concurrency = 256};
  server.add(troupe::app(chain_app_name).workflows<chain>().effect<add_one>(add, options));
  return server.run(argc, argv);
}
