// loads: what the quiet and the noisy tenant of bench/neighbour send to its server. Independent of
// the command line. Each function returns at once, and its load runs until `is_stopping`.
#pragma once

#include <atomic>
#include <boost/asio/io_context.hpp>
#include <cstdint>
#include <string>
#include <vector>

#include "bench/tenant_loads/tally.hpp"
#include "troupe/group.hpp"

namespace troupe::bench {

/// Must outlive every request. One thread runs `io`.
struct load_context {
  boost::asio::io_context io;
  tally results;
  std::atomic<bool> is_stopping = false;
  /// The requests whose results are awaited after a stop.
  std::atomic<std::int64_t> pending = 0;
  /// A flood's native requests or HTTP connections that the server has not ended.
  std::atomic<std::int64_t> held = 0;
};

struct quiet_tenant {
  troupe::group group;
  std::uint16_t http_port = 0;
};

/// An open loop with these series for each tenant, whose names start with the group's:
///   write, read      `per_second` of each, through the native client
///   wait             from sending such a write until a waiting query returns it or a later one
///   new connection   `per_second` HTTP connections, each for one write and one read
/// The series `late` shows how long after its time the load itself sent a request.
void pace_requests(load_context& context, const std::vector<quiet_tenant>& tenants,
                   double per_second);

/// The floods are closed loops with the series `flood`, and pause a little after a failure.
/// This one prints the line `disk_full` at the first such error.
void flood_writes(load_context& context, const group& to, std::size_t in_flight,
                  std::size_t value_bytes, std::size_t keys);
void flood_queries(load_context& context, const group& to, std::size_t in_flight,
                   const std::string& text, const query_options& options);
/// Each connection gets `target` again and again, or else once and then stays idle.
void flood_http(load_context& context, std::uint16_t port, const std::string& target,
                std::size_t connections, bool repeats);

}  // namespace troupe::bench
