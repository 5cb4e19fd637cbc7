#include "nacos/grpc/requests/service_list.hpp"

#include <functional>

#include "nacos/grpc/requests/response_body.hpp"
#include "nacos/naming/service_info.hpp"
#include "nacos/operations/naming_requests.hpp"

namespace troupe::grpc {

service_list list_of(const naming::service_key& key, const naming::service* shown,
                     std::uint64_t reference_ms, const list_wanted& wanted) {
  const auto chosen =
      naming::select(shown, http::split_clusters(wanted.clusters), wanted.healthy_only);
  const auto hosts = naming::hosts_info(key, chosen);
  json_members list;
  list.text("name", key.name)
      .text("groupName", key.service_group)
      .text("clusters", wanted.clusters)
      .number("cacheMillis", wanted.cache_ms)
      .json("hosts", hosts)
      .number("lastRefTime", reference_ms)
      .text("checksum", "")
      // 2.x clients read the first spelling, 3.x clients the second.
      .flag("allIPs", false)
      .flag("allIps", false)
      .flag("reachProtectionThreshold", chosen.protects)
      .flag("valid", true);
  service_list out;
  out.json = '{' + list.str().substr(1) + '}';
  out.digest = std::hash<std::string_view>{}(hosts)*2 + 1 + (chosen.protects ? 2 : 0);
  return out;
}

}  // namespace troupe::grpc
