#include "nacos/operations/naming_operations.hpp"

#include <algorithm>

#include "nacos/operations/instance_ids.hpp"

namespace troupe::http {

namespace {

std::optional<refusal> refusal_of(std::optional<naming::ephemeral_failure> why,
                                  const naming::service_key& s) {
  if (!why) return std::nullopt;
  if (*why == naming::ephemeral_failure::persistent_service) {
    return invalid(mixing_text(s, true), nacos_code::server_error);
  }
  // A 5xx status makes the client try another node, which may have capacity.
  const auto text = *why == naming::ephemeral_failure::too_many_on_node
                        ? "this node has reached its limit of ephemeral instances"
                        : "service " + s.grouped() + " has " +
                              std::to_string(processors::naming::instances_per_service_max) +
                              " instances, the maximum per service";
  return failure_of({error_code::overloaded, text, {}}, {});
}

refusal refusal_of(const error& why) {
  // Nacos reports these rules as unchecked exceptions, whose text carries the code.
  const bool is_rule = why.code == error_code::refused && why.message.starts_with("errCode: 400,");
  return is_rule ? invalid(why.message, nacos_code::server_error)
                 : failure_of(why, instances_group);
}

}  // namespace

void naming_operations::register_instance(const caller& by, registration r,
                                          const std::function<void()>& then,
                                          const propose_options& options) {
  if (r.ephemeral.value_or(services_.switches->now()->default_instance_ephemeral)) {
    const auto failed = register_ephemeral(std::move(r));
    return failed ? by.refuse(*failed) : then();
  }
  const auto known = services_.catalogue->summary_of(r.service);
  if (known && known->ephemeral) {
    return by.refuse(invalid(mixing_text(r.service, false), nacos_code::server_error));
  }
  const auto stamp = writes_.stamp();
  r.instance.generated_id = generated_id(r, *services_.catalogue, stamp);
  propose(by, processors::naming::verb_add, r, stamp, then, options);
}

std::optional<refusal> naming_operations::register_ephemeral(registration r) {
  r.instance.generated_id = generated_id(r, *services_.catalogue, writes_.stamp());
  return refusal_of(services_.ephemeral->enroll(r.service, std::move(r.instance)), r.service);
}

std::optional<refusal> naming_operations::publish(const std::string& connection,
                                                  const naming::service_key& service,
                                                  std::vector<registration> instances) {
  std::vector<naming::host> hosts;
  hosts.reserve(instances.size());
  for (auto& r : instances) {
    r.instance.generated_id = generated_id(r, *services_.catalogue, writes_.stamp());
    hosts.push_back(std::move(r.instance));
  }
  return refusal_of(services_.ephemeral->publish(connection, service, std::move(hosts)), service);
}

void naming_operations::deregister_persistent(const caller& by, const registration& r,
                                              const std::function<void()>& then,
                                              const propose_options& options) {
  propose(by, processors::naming::verb_delete, r, writes_.stamp(), then, options);
}

void naming_operations::propose(const caller& by, std::string_view verb, const registration& r,
                                const processors::naming::stamp& stamp,
                                const std::function<void()>& then,
                                const propose_options& options) const {
  const auto& h = r.instance;
  processors::naming::command c;
  c.verb = verb;
  c.service = r.service.view();
  c.stamp = stamp;
  // In a cluster without health checks, the health that the client sends replaces the stored one.
  const auto known = services_.catalogue->summary_of(r.service);
  c.keep_health = !known || !known->is_unchecked(h.cluster);
  c.instance.ip = h.ip;
  c.instance.port = h.port;
  c.instance.cluster = h.cluster;
  c.instance.healthy = h.healthy;
  c.instance.enabled = h.enabled;
  c.instance.weight = h.weight;
  c.instance.instance_id = h.generated_id;
  c.instance.metadata.assign(h.metadata.begin(), h.metadata.end());
  writes_.propose(
      by.call, instances_group, processors::naming::encode(c), then,
      [format = by.format](const error& why) { return format(refusal_of(why)); }, options);
}

std::string mixing_text(const naming::service_key& s, bool is_persistent) {
  return "errCode: 400, errMsg: Current service " + s.grouped() +
         (is_persistent ? " is persistent service, can't register ephemeral instance. "
                        : " is ephemeral service, can't register persistent instance. ");
}

service_names list_service_names(const naming::catalogue& all, const service_request& r,
                                 const naming_page& page) {
  const std::string group(r.group.empty() ? "DEFAULT_GROUP" : r.group);
  const auto keys = all.keys_in(std::string(r.namespace_id.empty() ? "public" : r.namespace_id));
  const auto in_group =
      std::ranges::equal_range(*keys, group, {}, &naming::service_key::service_group);
  service_names out{in_group.size(), {}};
  // Checked first, because the product may overflow.
  if (page.number - 1 > out.count / page.size) return out;
  for (auto i = (page.number - 1) * page.size; i < out.count && page.holds(i); ++i) {
    out.names.push_back(in_group[static_cast<std::ptrdiff_t>(i)].name);
  }
  return out;
}

}  // namespace troupe::http
