// troupe-bench-actors-node: a server with the apps that troupe-bench-actors loads.
#include "bench/durable/bench_app.hpp"
#include "examples/bank/bank.hpp"
#include "troupe/server.hpp"

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape): ends the benchmark
  using namespace troupe::bench;
  return troupe::server{troupe::without_nacos}
      .add(troupe::app(app_name).actors<counter, alarm_clock>())
      .add(bank::app())
      .run(argc, argv);
}
