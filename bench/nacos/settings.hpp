// settings: what a run of troupe-bench-nacos measures. Independent of the command line.
#pragma once

#include <cstddef>
#include <string>
#include <vector>

namespace troupe::bench::nacos {

struct settings {
  std::string load = "query";
  /// host:port of gRPC ports. Connections go to them in turn.
  std::vector<std::string> endpoints;
  /// If given, query and read use these HTTP ports. Their writes still use gRPC.
  std::vector<std::string> http_endpoints;
  /// The gRPC port at which push makes its changes; by default the first endpoint.
  std::string writer;
  /// The server processes, whose CPU time and memory are added up.
  std::vector<int> pids;
  std::size_t connections = 64;
  std::size_t depth = 1;
  std::size_t instances = 10;
  std::size_t services = 100;
  std::size_t bytes = 1024;
  /// In query and read, every so many operations one is a write. 0 means none.
  std::size_t write_every = 0;
  /// Whether a stale response is a failure, or only counted.
  bool is_linearizable = false;
  double measured_s = 5;
  double warmup_s = 1;
  double timeout_s = 20;
  std::string tag = "t";
  std::string persistent_type = "PersistentInstanceRequest";
};

}  // namespace troupe::bench::nacos
