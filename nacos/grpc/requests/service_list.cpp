#include "nacos/grpc/requests/service_list.hpp"

#include <functional>

#include "nacos/naming/json_text.hpp"
#include "nacos/operations/naming_requests.hpp"

namespace troupe::grpc {

service_list list_of(const naming::service_key& key, const naming::service* shown,
                     std::uint64_t reference_ms, const list_wanted& wanted) {
  const auto hosts =
      naming::render_hosts(shown, http::split_clusters(wanted.clusters), wanted.healthy_only);
  const auto hash = std::hash<std::string>{}(hosts.json);
  return {list_json(key, hosts, reference_ms, wanted), hash * 2 + 1 + (hosts.protects ? 2 : 0)};
}

std::string list_json(const naming::service_key& key, const naming::rendered_hosts& hosts,
                      std::uint64_t reference_ms, const list_wanted& wanted) {
  constexpr std::size_t frame_bytes_usual = 400;
  std::string out;
  out.reserve(hosts.json.size() + frame_bytes_usual);
  naming::append_json(out.append(R"({"name":)"), key.name);
  naming::append_json(out.append(R"(,"groupName":)"), key.service_group);
  naming::append_json(out.append(R"(,"clusters":)"), wanted.clusters);
  out.append(R"(,"cacheMillis":)").append(std::to_string(wanted.cache_ms));
  out.append(R"(,"hosts":)").append(hosts.json);
  out.append(R"(,"lastRefTime":)").append(std::to_string(reference_ms));
  // 2.x clients read the first spelling, 3.x clients the second.
  out.append(R"(,"checksum":"","allIPs":false,"allIps":false,"reachProtectionThreshold":)");
  out.append(hosts.protects ? "true" : "false").append(R"(,"valid":true})");
  return out;
}

}  // namespace troupe::grpc
