#include "nacos/module/settings.hpp"

#include <algorithm>
#include <cctype>

#include "codec/address.hpp"

namespace troupe::apps {
namespace {

/// Allows only what browsers and proxies pass on unchanged.
parsed<std::string> parse_context_path(std::string text) {
  constexpr std::size_t bytes_max = 200;
  const auto rejected = [](const char* why) { return raft::unexpected<std::string>(why); };
  if (!text.starts_with('/')) return rejected("must start with a slash, as in /nacos");
  if (text.size() > bytes_max) return rejected("must not exceed 200 characters");
  if (!text.ends_with('/')) text.push_back('/');
  const auto is_allowed = [](unsigned char c) {
    return std::isalnum(c) != 0 || c == '/' || c == '-' || c == '_' || c == '.' || c == '~';
  };
  if (!std::ranges::all_of(text, is_allowed)) {
    return rejected("may contain only ASCII letters, digits and / - _ . ~");
  }
  for (const auto* segment : {"//", "/./", "/../"}) {
    if (text.find(segment) != std::string::npos) {
      return rejected("must not contain an empty segment, . or ..");
    }
  }
  // The HTTP server finds the remaining conflicts, such as with a module's routes, when it starts.
  for (const auto* own : {"/actors/", "/admin/", "/console/", "/health/", "/kv/", "/metrics/"}) {
    if (text.starts_with(own)) return rejected("Troupe's own routes use that path");
  }
  text.pop_back();
  return text;
}

}  // namespace

std::vector<setting> nacos_settings::table() {
  const auto quantity = [](const char* name, const char* fallback, const char* help,
                           std::uint32_t& field, setting_details range) {
    const auto assign = [&field](const setting& self, trouped_options&, const std::string& text) {
      return store(parse_quantity(text, self.more.counted_in, self.more.least, self.more.most),
                   field);
    };
    return setting{"Nacos", name, "N", fallback, help, assign, range};
  };
  return {
      {"Nacos",
       "grpc",
       "HOST:PORT",
       "",
       "gRPC address for clients of Nacos 2 and later, which expect it 1000 above the HTTP port",
       [this](const setting&, trouped_options&, const std::string& text) {
         return store(parse_address(text), grpc);
       },
       {.otherwise = "1000 ports above --http; no gRPC if that port is in use", .listens = true}},
      {"Nacos", "context-path", "PATH", "/nacos",
       "path of the Nacos routes and the console, as clients and proxies address them; /nacos "
       "keeps working",
       [this](const setting&, trouped_options&, const std::string& text) {
         return store(parse_context_path(text), context_path);
       }},
      quantity("health-probes-max", "512", "maximum number of concurrent health checks",
               health_probes_max, {.least = 1, .most = 16'384}),
      quantity("health-probes-per-host-max", "64",
               "maximum number of concurrent health checks of one host", health_probes_per_host_max,
               {.least = 1, .most = 16'384}),
      quantity("push-subscriptions-max", "200000",
               "maximum number of UDP subscriptions, each a pair of client and service",
               push_subscriptions_max, {.least = 1, .most = 10'000'000}),
      quantity("ephemeral-grace-ms", "60000",
               "how long the ephemeral instances of an unreachable node are kept while their "
               "clients register elsewhere",
               ephemeral_grace_ms, {.least = 1'000, .most = 3'600'000}),
      quantity("config-history-days", "30", "days for which old configuration versions are kept",
               config_history_days, {.least = 1, .most = 3'650, .counted_in = unit::days}),
  };
}

std::string nacos_settings::grpc_address(const std::string& http) const {
  if (!grpc.empty()) return grpc;
  constexpr unsigned long offset = 1'000;
  const auto at = codec::split_address(http).value();
  const auto own = std::stoul(at.port);
  const auto port = own == 0 ? 0 : own + offset;
  return port > UINT16_MAX ? std::string() : codec::join_address(at.host, std::to_string(port));
}

}  // namespace troupe::apps
