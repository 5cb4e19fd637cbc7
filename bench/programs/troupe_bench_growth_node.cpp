// troupe-bench-growth-node GROUPS [settings]: the server of bench/growth, with an app and groups.
#include <cstdio>
#include <memory>
#include <string>

#include "bench/durable/bench_app.hpp"
#include "bench/named_key_value.hpp"
#include "troupe/server.hpp"

int main(int argc, char** argv) {  // NOLINT(bugprone-exception-escape): ends the benchmark
  using namespace troupe::bench;
  if (argc < 2) {
    std::fputs("usage: troupe-bench-growth-node GROUPS [settings]\n", stderr);
    return 2;
  }
  troupe::server server;
  server.add(troupe::app(app_name).actors<counter, alarm_clock>());
  for (int left = std::stoi(argv[1]); left > 0; --left) {
    server.add(std::make_shared<named_key_value>("g" + std::to_string(left)));
  }
  argv[1] = argv[0];
  return server.run(argc - 1, argv + 1);
}
