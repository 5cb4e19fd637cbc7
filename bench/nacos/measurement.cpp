#include "bench/nacos/measurement.hpp"

#include <unistd.h>

#include <algorithm>
#include <ctime>
#include <fstream>
#include <sstream>
#include <stdexcept>

#include "bench/nacos/responses.hpp"

namespace troupe::bench::nacos {
namespace {

/// 0 is this process.
double cpu_seconds(int pid) {
  clockid_t clock{};
  timespec used{};
  if (clock_getcpuclockid(pid, &clock) != 0 || clock_gettime(clock, &used) != 0) {
    throw std::runtime_error("--pids: process " + std::to_string(pid) + " does not exist");
  }
  return static_cast<double>(used.tv_sec) + static_cast<double>(used.tv_nsec) / 1e9;
}

double resident_mib(int pid) {
  double all_pages = 0;
  double resident_pages = 0;
  std::ifstream("/proc/" + std::to_string(pid) + "/statm") >> all_pages >> resident_pages;
  return resident_pages * getpagesize() / (1 << 20);
}

}  // namespace

measurement::usage measurement::usage_now() const {
  usage found{now_s(), cpu_seconds(0)};
  for (const int pid : settings_.pids) {
    found.server_cpu_s += cpu_seconds(pid);
    found.server_mib += resident_mib(pid);
  }
  return found;
}

void measurement::run(event_loop& loop) {
  loop.run_for(settings_.warmup_s);
  phase_ = phase::measured;
  from_ = usage_now();
  loop.run_for(settings_.measured_s);
  until_ = usage_now();
  phase_ = phase::over;
  loop.drain(settings_.timeout_s);
  std::ranges::sort(latencies_s_);
  drained_s_ = now_s();
}

void measurement::add_success(double latency_s) {
  if (phase_ == phase::measured) latencies_s_.push_back(static_cast<float>(latency_s));
}

void measurement::add_failure(const std::string& reason, std::string_view body) {
  if (failures_++ == 0) first_failure_ = printable(reason + ": " + std::string(body));
}

std::string measurement::problem() const {
  if (failures_ > 0) return std::to_string(failures_) + " failures; the first: " + first_failure_;
  return latencies_s_.empty() ? "no operation ended within the measured time" : "";
}

std::string measurement::as_json() const {
  const auto count = static_cast<double>(latencies_s_.size());
  const auto percentile_ms = [&](double fraction) {
    return count > 0 ? latencies_s_[static_cast<std::size_t>(fraction * count)] * 1e3 : 0;
  };
  const auto each_us = [&](double total_s) { return count > 0 ? total_s / count * 1e6 : 0; };
  std::ostringstream out;
  out << R"({"load":")" << settings_.load << '"';
  const auto add = [&](const char* name, auto value) { out << ",\"" << name << "\":" << value; };
  add("rate", count / (until_.wall_s - from_.wall_s));
  add("p50_ms", percentile_ms(0.5));
  add("p99_ms", percentile_ms(0.99));
  add("server_us", each_us(until_.server_cpu_s - from_.server_cpu_s));
  add("load_us", each_us(until_.own_cpu_s - from_.own_cpu_s));
  add("rss_mib", until_.server_mib);
  add("stale", stale_);
  add("read_back_s", now_s() - drained_s_);
  add("failures", failures_);
  out << R"(,"first_failure":")" << first_failure_ << "\"}";
  return out.str();
}

}  // namespace troupe::bench::nacos
