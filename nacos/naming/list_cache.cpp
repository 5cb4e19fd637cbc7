#include "nacos/naming/list_cache.hpp"

#include <utility>

namespace troupe::naming {

namespace {

/// Names contain no NUL, and cluster names no comma.
std::string list_key(const service_key& s, const std::vector<std::string>& clusters,
                     bool healthy_only) {
  std::string key;
  key.reserve(s.namespace_id.size() + s.service_group.size() + s.name.size() + 4);
  for (const auto* part : {&s.namespace_id, &s.service_group, &s.name}) {
    key.append(*part).push_back('\0');
  }
  key.push_back(healthy_only ? 'h' : 'a');
  for (const auto& cluster : clusters) key.append(cluster).push_back(',');
  return key;
}

}  // namespace

std::shared_ptr<const rendered_hosts> list_cache::hosts_of(const service* s,
                                                           const std::vector<std::string>& clusters,
                                                           bool healthy_only) {
  if (s == nullptr) return std::make_shared<const rendered_hosts>();
  auto key = list_key(s->key, clusters, healthy_only);
  if (auto known = cache_.find(key); known && known->revision == s->revision) return known;
  auto made = std::make_shared<const rendered_hosts>(render_hosts(s, clusters, healthy_only));
  cache_.put(std::move(key), made, made->json.capacity());
  return made;
}

}  // namespace troupe::naming
