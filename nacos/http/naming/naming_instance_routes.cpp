// Instances: registered, deregistered, shown, listed. nacos/behaviour#registration, #instances,
// #lists. What is persistent goes through its group; what is ephemeral stays on this node. Reads
// are answered from the catalogue: at once, and also while there is no leader
// (nacos/behaviour#local-reads).
#include <utility>

#include "http/access/authenticator.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/long_answer.hpp"
#include "nacos/http/naming/instance_parameters.hpp"
#include "nacos/http/naming/naming_handler.hpp"
#include "nacos/http/naming/naming_routes.hpp"
#include "nacos/naming/service_info.hpp"
#include "nacos/operations/naming_operations.hpp"
#include "nacos/operations/read_grant.hpp"
#include "nacos/operations/resources.hpp"

namespace troupe::http {

namespace {

namespace told = processors::naming;
using json = nlohmann::ordered_json;

class instance_api : public std::enable_shared_from_this<instance_api> {
 public:
  instance_api(const view_ptr& view, naming_services services,
               std::shared_ptr<const account_table> accounts, const server_options& options)
      : services_(std::move(services)),
        accounts_(std::move(accounts)),
        now_ms_(clock_of(options)),
        operations_(std::make_shared<naming_operations>(view, services_, options)) {}

  void add_to(router& routes);

 private:
  void enroll(const exchange_ptr& call, const naming_parameters& p, const naming_dialect& says) {
    auto r = read_registration(p, says);
    if (!r) return call->respond(r.error());
    operations_->register_instance(says.caller_of(call), std::move(*r),
                                   [call, says] { call->respond(says.done()); });
  }
  void enroll_or_beat(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void beat(const caller&, const registration&, const naming_dialect&, bool has_caught_up);
  void withdraw(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void show(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void list(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void list_hosts(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void statuses(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void statuses_of(const exchange_ptr&, const naming_dialect&, std::string_view key) const;

  void subscribe(const exchange_ptr&, const naming_parameters&, const naming_dialect&,
                 const service_name&) const;
  [[nodiscard]] response listed(const naming_parameters&, const naming_dialect&,
                                const service_name&, const naming::stamped_service& known,
                                const std::vector<std::string>& clusters) const;

  naming_services services_;
  std::shared_ptr<const account_table> accounts_;
  std::function<std::uint64_t()> now_ms_;
  std::shared_ptr<naming_operations> operations_;
};

void instance_api::add_to(router& routes) {
  const auto add = adding_to(routes, shared_from_this());
  const auto add_list = adding_to(routes, shared_from_this(), list_checked_by);
  const auto add_lookup =
      adding_to(routes, shared_from_this(), confirming_not_found(operations_->catching_up()));
  for (const auto v : {naming_version::v1, naming_version::v2}) {
    const std::string instance =
        v == naming_version::v1 ? "/nacos/v1/ns/instance" : "/nacos/v2/ns/instance";
    add("POST", instance, v, &instance_api::enroll);
    add("DELETE", instance, v, &instance_api::withdraw);
    add_lookup("GET", instance, v, &instance_api::show);
    add_list("GET", instance + "/list", v, &instance_api::list);
  }
  add_lookup("GET", "/nacos/v3/admin/ns/instance", naming_version::v3, &instance_api::show);
  const std::string client = "/nacos/v3/client/ns/instance";
  add("POST", client, naming_version::v2, &instance_api::enroll_or_beat);
  add("DELETE", client, naming_version::v2, &instance_api::withdraw);
  add_list("GET", client + "/list", naming_version::v2, &instance_api::list_hosts);
  for (const auto* verb : {"GET", "POST", "PUT", "DELETE"}) {
    add(verb, "/nacos/v1/ns/instance/statuses", naming_version::v1, &instance_api::statuses);
    routes.add(verb, "/nacos/v2/ns/instance/statuses/{key}",
               [self = shared_from_this()](const exchange_ptr& call, const std::string& key) {
                 self->statuses_of(call, naming_dialect(naming_version::v2), key);
               });
  }
}

// ---- writing -----------------------------------------------------------------------------------

void instance_api::enroll_or_beat(const exchange_ptr& call, const naming_parameters& p,
                                  const naming_dialect& says) {
  if (!p.flag("heartBeat").value_or(false)) return enroll(call, p, says);
  const auto r = read_identity(p, says);
  if (!r) return call->respond(r.error());
  beat(says.caller_of(call), *r, says, false);
}

void instance_api::beat(const caller& by, const registration& r, const naming_dialect& says,
                        bool has_caught_up) {
  const auto outcome = services_.ephemeral->beat(r.service, r.instance.ip, r.instance.port).outcome;
  if (outcome == naming::beat_outcome::alive) return by.call->respond(says.done());
  if (outcome == naming::beat_outcome::unknown) {
    // The client then registers. It looks at the code, not at the status.
    return by.call->respond(result_error(200, nacos_code::instance_not_found, nullptr));
  }
  if (has_caught_up)
    return by.refuse(invalid(mixing_text(r.service, true), nacos_code::server_error));
  operations_->catching_up()->require(
      by, [self = shared_from_this(), r, says](const caller& to) { self->beat(to, r, says, true); },
      r.service);
}

void instance_api::withdraw(const exchange_ptr& call, const naming_parameters& p,
                            const naming_dialect& says) {
  const auto r = read_identity(p, says);
  if (!r) return call->respond(r.error());
  operations_->deregister_instance(says.caller_of(call), *r,
                                   [call, says] { call->respond(says.done()); });
}

// ---- reading -----------------------------------------------------------------------------------

/// The body is JSON already; it is the answer that clients ask for most.
response json_text(const naming_dialect& says, std::string body) {
  if (says.is_v1()) return {200, std::move(body), "application/json;charset=UTF-8", {}};
  return {200,
          R"({"code":0,"message":"success","data":)" + std::move(body) + '}',
          std::string(json_type),
          {}};
}

void instance_api::show(const exchange_ptr& call, const naming_parameters& p,
                        const naming_dialect& says) {
  const auto r = read_identity(p, says);
  if (!r) return call->respond(r.error());
  const auto& wanted = r->instance;
  const auto known = services_.catalogue->summary_of(r->service);
  if (!known || known->instances == 0) {
    return call->respond(says.refused(
        nacos_code::resource_not_found,
        "no ips found for cluster " + wanted.cluster + " in service " + r->service.grouped(), 404));
  }
  const auto found =
      services_.catalogue->find_host(r->service, wanted.ip, wanted.port, wanted.cluster);
  if (!found) {
    return call->respond(says.refused(nacos_code::resource_not_found, "no matched ip found!", 404));
  }
  if (says.is_v3()) {
    std::string host;
    naming::append_host(host, r->service, *found, found->healthy);
    return call->respond(json_text(says, std::move(host)));
  }
  call->respond(says.data(json{{says.is_v1() ? "service" : "serviceName", r->service.grouped()},
                               {"ip", found->ip},
                               {"port", found->port},
                               {"clusterName", found->cluster},
                               {"weight", found->weight},
                               {"healthy", found->healthy},
                               {"instanceId", found->instance_id(r->service)},
                               {"metadata", found->metadata}}));
}

/// The clusters that a list is asked for, or the refusal.
naming_read<std::vector<std::string>> clusters_of(const naming_parameters& p,
                                                  const naming_dialect& says) {
  auto names = split_clusters(p.find(says.is_v1() ? "clusters" : "clusterName").value_or(""));
  if (names.size() <= told::clusters_asked_max) return names;
  return raft::unexpected(says.refused(nacos_code::parameter_validate_error,
                                       "Param 'clusters' is illegal, it names more than " +
                                           std::to_string(told::clusters_asked_max) +
                                           " clusters."));
}

/// Null without a user.
std::shared_ptr<const naming::read_check> read_check_for(
    const std::shared_ptr<const account_table>& accounts, const exchange_ptr& call) {
  if (call->user().empty()) return nullptr;
  const read_grant grant(accounts, call->signed_in());
  return std::make_shared<const naming::read_check>([grant](const naming::service_key& key) {
    return grant.covers(service_resource(key.namespace_id, key.service_group, key.name));
  });
}

/// nacos/behaviour#lists, #pushes: who gives a port to push to is told of changes.
void instance_api::subscribe(const exchange_ptr& call, const naming_parameters& p,
                             const naming_dialect& says, const service_name& s) const {
  const auto port =
      parse_number(p.find(says.is_v1() ? "udpPort" : "port").value_or(""), 1, UINT16_MAX);
  const auto ip = p.find(says.is_v1() ? "clientIP" : "ip");
  if (!services_.subscriptions || !port || !ip) return;
  const auto& r = call->request();
  const auto agent = r.header("User-Agent").value_or("");
  services_.subscriptions->subscribe(
      s, {std::string(*ip),
          static_cast<std::uint16_t>(*port),
          std::string(agent.empty() ? r.header("Client-Version").value_or("") : agent),
          std::string(p.find("app").value_or("")),
          std::string(p.as_sent(says.is_v1() ? "clusters" : "clusterName").value_or("")),
          {},
          read_check_for(accounts_, call)});
}

std::size_t size_of(const naming::service_ptr& s) {
  return s ? s->hosts.size() : 0;
}

void instance_api::list(const exchange_ptr& call, const naming_parameters& p,
                        const naming_dialect& says) {
  const auto s = service_of(p, says);
  if (!s) return call->respond(s.error());
  const auto clusters = clusters_of(p, says);
  if (!clusters) return call->respond(clusters.error());
  subscribe(call, p, says, *s);
  const auto known = services_.catalogue->find_stamped(*s, now_ms_());
  if (size_of(known.shown) <= told_at_once_max) {
    return call->respond(listed(p, says, *s, known, *clusters));
  }
  post_aside(call, [self = shared_from_this(), call, p, says, s = *s, known, in = *clusters] {
    call->respond(self->listed(p, says, s, known, in));
  });
}

response instance_api::listed(const naming_parameters& p, const naming_dialect& says,
                              const service_name& s, const naming::stamped_service& known,
                              const std::vector<std::string>& clusters) const {
  const bool healthy_only = p.flag("healthyOnly").value_or(false);
  naming::info_frame frame;
  frame.clusters = p.as_sent(says.is_v1() ? "clusters" : "clusterName").value_or("");
  frame.cache_ms = services_.switches->now()->push_cache_ms;
  frame.reference_ms = known.reference_ms;
  const auto hosts = services_.lists->hosts_of(known.shown.get(), clusters, healthy_only);
  return json_text(says, naming::service_info(s, *hosts, frame));
}

/// As v3 wants it: an array of hosts.
void instance_api::list_hosts(const exchange_ptr& call, const naming_parameters& p,
                              const naming_dialect& says) {
  const auto s = service_of(p, says);
  if (!s) return call->respond(s.error());
  const auto clusters = clusters_of(p, says);
  if (!clusters) return call->respond(clusters.error());
  const bool healthy_only = p.flag("healthyOnly").value_or(false);
  const auto known = services_.catalogue->find_stamped(*s, now_ms_()).shown;
  answer_telling(
      size_of(known), call,
      [lists = services_.lists, call, says, known, in = *clusters, healthy_only] {
        call->respond(json_text(says, lists->hosts_of(known.get(), in, healthy_only)->json));
      });
}

void instance_api::statuses(const exchange_ptr& call, const naming_parameters& p,
                            const naming_dialect& says) {
  const auto key = p.find("key");
  // Nacos words it differently here: it is an annotated parameter (nacos/behaviour#answers).
  if (!key) return call->respond(plain_text(400, "Parameter 'key' is missing"));
  statuses_of(call, says, *key);
}

void instance_api::statuses_of(const exchange_ptr& call, const naming_dialect& says,
                               std::string_view key) const {
  const auto hashes = key.find("##");
  const bool has_namespace = hashes != std::string_view::npos;
  const auto grouped = has_namespace ? key.substr(hashes + 2) : key;
  const auto at = grouped.find("@@");
  if (at == std::string_view::npos || at == 0 || at + 2 == grouped.size()) {
    return call->respond(says.refused(
        nacos_code::service_name_error,
        "Param 'serviceName' is illegal, it should be format as 'groupName@@serviceName'"));
  }
  const auto known = services_.catalogue->find(
      {std::string(has_namespace ? key.substr(0, hashes) : "public"),
       std::string(grouped.substr(0, at)), std::string(grouped.substr(at + 2))});
  answer_telling(size_of(known), call, [call, known] {
    json ips = json::array();
    if (known) {
      for (const auto& h : known->hosts) {
        ips.push_back(h->ip + ':' + std::to_string(h->port) + (h->healthy ? "_true" : "_false"));
      }
    }
    // Bare in v2, too. nacos/behaviour#versions.
    call->respond(naming_dialect(naming_version::v1).data(json{{"ips", std::move(ips)}}));
  });
}

}  // namespace

void add_naming_instance_routes(router& routes, const view_ptr& view, const naming_services& naming,
                                const std::shared_ptr<const account_table>& accounts,
                                const server_options& options) {
  std::make_shared<instance_api>(view, naming, accounts, options)->add_to(routes);
}

}  // namespace troupe::http
