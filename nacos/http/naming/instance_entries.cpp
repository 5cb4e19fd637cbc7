#include "nacos/http/naming/instance_entries.hpp"

#include "nacos/operations/naming_services.hpp"

namespace troupe::http {

namespace {

/// nacos-interfaces#registration: where nobody probes, what the client says is all that is known.
bool keeps_health(const registration& r, const naming::catalogue& services) {
  const auto known = services.find(r.service);
  if (!known || !known->settings) return true;
  const auto cluster = known->settings->clusters.find(r.instance.cluster);
  return cluster == known->settings->clusters.end() || cluster->second.checker.type != "NONE";
}

}  // namespace

std::string instance_entry(std::string_view verb, const registration& r,
                           const naming::catalogue& services,
                           const processors::naming::stamp& stamp) {
  const auto& h = r.instance;
  processors::naming::command c;
  c.verb = verb;
  c.service = r.service.view();
  c.stamp = stamp;
  c.keep_health = keeps_health(r, services);
  c.instance.ip = h.ip;
  c.instance.port = h.port;
  c.instance.cluster = h.cluster;
  c.instance.healthy = h.healthy;
  c.instance.enabled = h.enabled;
  c.instance.weight = h.weight;
  c.instance.instance_id = h.generated_id;
  c.instance.metadata.assign(h.metadata.begin(), h.metadata.end());
  return processors::naming::encode(c);
}

response instance_entry_failed(const naming_dialect& says, const error& why) {
  // Rules that Nacos answers with an unchecked exception carry their code
  // (nacos-interfaces#answers).
  const bool is_rule =
      why.code == error_code::refused && why.message.rfind("errCode: 400,", 0) == 0;
  return is_rule ? says.refused(nacos_code::server_error, why.message)
                 : says.failed(why, instances_group);
}

}  // namespace troupe::http
