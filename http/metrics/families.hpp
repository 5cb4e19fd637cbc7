// families: builds Prometheus metric families. Independent of what is measured.
#pragma once

#include <prometheus/metric_family.h>

#include <cstddef>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace troupe::http::metrics {

using prometheus::ClientMetric;
using prometheus::MetricFamily;

using labels = std::vector<ClientMetric::Label>;

constexpr auto gauge = prometheus::MetricType::Gauge;
constexpr auto counter = prometheus::MetricType::Counter;

inline double number(std::uint64_t value) {
  return static_cast<double>(value);
}

/// Adds a series to a family of gauges or counters.
inline void add(MetricFamily& family, labels with, double value) {
  auto& series = family.metric.emplace_back();
  series.label = std::move(with);
  (family.type == counter ? series.counter.value : series.gauge.value) = value;
}

inline MetricFamily gauges(std::string name, std::string help) {
  return {std::move(name), std::move(help), gauge, {}};
}

inline MetricFamily one_value(std::string name, std::string help, prometheus::MetricType type,
                              double value, labels with = {}) {
  MetricFamily family{std::move(name), std::move(help), type, {}};
  add(family, std::move(with), value);
  return family;
}

inline MetricFamily one_gauge(std::string name, std::string help, double value, labels with = {}) {
  return one_value(std::move(name), std::move(help), gauge, value, std::move(with));
}

/// One row of a table of metrics that are read from a `Counts`.
template <class Counts>
struct metric_of {
  const char* name;
  const char* help;
  prometheus::MetricType type;
  double (*read)(const Counts& counts);
};

template <class Table, class Counts>
void add_table(std::vector<MetricFamily>& all, const Table& table, const Counts& counts) {
  for (const auto& row : table) {
    all.push_back(one_value(row.name, row.help, row.type, row.read(counts)));
  }
}

}  // namespace troupe::http::metrics
