#include "bench/tenant_loads/tally.hpp"

#include <format>

namespace troupe::bench {

void tally::start() {
  const std::scoped_lock lock(mutex_);
  started_ = clock::now();
}

void tally::stop() {
  const std::scoped_lock lock(mutex_);
  stopped_ = clock::now();
}

void tally::succeed(const std::string& series, clock::time_point began, std::size_t bytes) {
  const auto now = clock::now();
  const std::scoped_lock lock(mutex_);
  auto& counted = series_[series];
  counted.bytes += bytes;
  if (now < started_ || now > stopped_) return;
  counted.latencies.record(now - began);
  counted.measured_bytes += bytes;
}

bool tally::fail(const std::string& series, const std::string& reason) {
  const std::scoped_lock lock(mutex_);
  return ++series_[series].failures[reason] == 1;
}

std::string tally::as_json() const {
  const std::scoped_lock lock(mutex_);
  const auto seconds = std::chrono::duration<double>(stopped_ - started_).count();
  std::string all;
  for (const auto& [name, counted] : series_) {
    const auto ms = [&latencies = counted.latencies](double fraction) {
      return std::chrono::duration<double, std::milli>(latencies.percentile(fraction)).count();
    };
    std::string failures;
    for (const auto& [reason, count] : counted.failures) {
      failures += std::format(R"({}"{}":{})", failures.empty() ? "" : ",", reason, count);
    }
    all += std::format(R"({}"{}":{{"per_second":{},"bytes_per_second":{},"bytes":{},)"
                       R"("p50_ms":{},"p99_ms":{},"failures":{{{}}}}})",
                       all.empty() ? "" : ",", name,
                       static_cast<double>(counted.latencies.count()) / seconds,
                       static_cast<double>(counted.measured_bytes) / seconds, counted.bytes,
                       ms(0.5), ms(0.99), failures);
  }
  return "{" + all + "}";
}

}  // namespace troupe::bench
