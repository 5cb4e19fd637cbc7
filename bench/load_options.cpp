#include "bench/load_options.hpp"

#include <algorithm>

namespace troupe::bench {
namespace {

constexpr std::size_t overload_outstanding_factor = 16;

}  // namespace

std::vector<std::string> group_names(const load_options& options) {
  if (options.groups == 1) return {options.group};
  std::vector<std::string> names;
  for (std::size_t i = 0; i < options.groups; ++i) {
    names.push_back(options.group + "-" + std::to_string(i));
  }
  return names;
}

std::string complaint(const std::string& target, const load_options& options) {
  const bool is_remote = target == "native" || target == "http";
  if (is_remote && options.endpoints.empty())
    return "--endpoints: --target " + target + " requires it";
  if (!is_remote && !options.endpoints.empty()) {
    return "--endpoints: --target " + target + " starts its own nodes";
  }
  if (target == "http" && options.groups > 1) {
    return "--groups: /kv/v1 has one group; --target native loads many";
  }
  if (target == "http" && options.depth > 1) {
    return "--depth: a connection has one request in flight; use more --clients";
  }
  if (target == "http" && options.fill) {
    return "--fill: needs group handles; fill with --target native first";
  }
  if (options.bare_commands && (is_remote || options.reads > 0 || options.fill)) {
    return "--bare-commands: needs --target local or inprocess, without --reads and --fill";
  }
  if (options.outstanding_max() > outstanding_limit) {
    return "--depth: times --clients must not exceed " + std::to_string(outstanding_limit);
  }
  if (options.local_reads && options.reads == 0) {
    return "--consistency: applies only to reads, but --reads is 0";
  }
  return {};
}

load_options overload_of(const std::string& target, const load_options& options,
                         double peak_per_second) {
  auto more = options;
  more.rate = overload_factor * peak_per_second;
  auto& factor = target == "http" ? more.clients : more.depth;
  const auto room = outstanding_limit / options.outstanding_max();
  factor *= std::clamp<std::size_t>(room, 1, overload_outstanding_factor);
  return more;
}

}  // namespace troupe::bench
