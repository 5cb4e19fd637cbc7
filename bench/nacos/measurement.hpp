// measurement: times a running load and the CPU use of the servers. Independent of the loads.
#pragma once

#include "bench/nacos/event_loop.hpp"
#include "bench/nacos/settings.hpp"

namespace troupe::bench::nacos {

class measurement {
 public:
  explicit measurement(const settings& s) : settings_(s) {}

  /// Runs the loop through the warm-up and the measured time, and until all calls have ended.
  void run(event_loop& loop);
  /// False once the measured time is over: a load must then start no new operation.
  bool is_running() const { return phase_ != phase::over; }

  void add_success(double latency_s);
  /// Failures and stale responses also count during the warm-up.
  void add_failure(const std::string& reason, std::string_view body);
  void add_stale() { ++stale_; }

  bool has_failures() const { return failures_ > 0; }
  /// Why the run is invalid, or empty.
  std::string problem() const;
  /// One line. `read_back_s` is the time from the end of run() until this call.
  std::string as_json() const;

 private:
  enum class phase { warmup, measured, over };
  struct usage {
    double wall_s = 0;
    double own_cpu_s = 0;
    double server_cpu_s = 0;
    double server_mib = 0;
  };
  usage usage_now() const;

  const settings& settings_;
  phase phase_ = phase::warmup;
  std::vector<float> latencies_s_;
  std::size_t failures_ = 0;
  std::size_t stale_ = 0;
  std::string first_failure_;
  usage from_;
  usage until_;
  double drained_s_ = 0;
};

}  // namespace troupe::bench::nacos
