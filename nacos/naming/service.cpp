#include "nacos/naming/service.hpp"

#include <functional>

namespace troupe::naming {

service_key key_of(const processors::naming::service& s) {
  return {std::string(s.namespace_id), std::string(s.service_group), std::string(s.name)};
}

std::size_t service_key_hash::operator()(const service_key& key) const {
  const std::hash<std::string_view> hash;
  return (hash(key.namespace_id) * 31 + hash(key.service_group)) * 31 + hash(key.name);
}

bool service_summary::is_unchecked(const std::string& cluster) const {
  if (!settings) return false;
  const auto found = settings->clusters.find(cluster);
  return found != settings->clusters.end() && found->second.checker.type == "NONE";
}

std::string host::address() const {
  auto out = ip + ':' + std::to_string(port);
  if (ordinal != 0) out.append("/").append(std::to_string(ordinal));
  return out;
}

std::string host::client() const {
  return address() + (ephemeral ? "#true" : "#false");
}

std::string host::instance_id(const service_key& s) const {
  if (!generated_id.empty()) return generated_id;
  return ip + '#' + std::to_string(port) + '#' + cluster + '#' + s.grouped();
}

std::string host::tag() const {
  return ip + ':' + std::to_string(port) + ':' + cluster;
}

}  // namespace troupe::naming
