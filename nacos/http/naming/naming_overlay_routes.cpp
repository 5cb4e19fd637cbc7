// What operators lay over instances: weight, enabled, metadata. nacos/behaviour#instances,
// #overlays. It goes through the group of overlays, which merges, so that two operators do not undo
// each other's changes, and which keeps it when a client changes nodes.
#include <algorithm>
#include <set>
#include <utility>

#include "nacos/http/naming/instance_parameters.hpp"
#include "nacos/http/naming/naming_handler.hpp"
#include "nacos/http/naming/naming_routes.hpp"
#include "nacos/naming/push/push_agent.hpp"
#include "nacos/operations/naming_operations.hpp"
#include "nacos/operations/naming_writes.hpp"
#include "nacos/state/instance_metadata.hpp"
#include "nacos/state/naming/naming_overlay_messages.hpp"

namespace troupe::http {

namespace {

namespace told = processors::naming;
using json = nlohmann::ordered_json;

constexpr std::string_view overlays_group = processors::instance_metadata::group_name;

class overlay_api : public std::enable_shared_from_this<overlay_api> {
 public:
  overlay_api(const view_ptr& view, naming_services services, const server_options& options)
      : services_(std::move(services)),
        writes_(view, options),
        operations_(std::make_shared<naming_operations>(view, services_, options)) {}

  void add_to(router& routes);

 private:
  /// What is changed about which hosts of a service; their order is that of the answer.
  struct batch {
    naming::service_key service;
    std::vector<naming::host_ptr> hosts;
    naming::overlay_change change;
  };

  void put(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void update(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void patch(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void merge(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void remove(const exchange_ptr&, const naming_parameters&, const naming_dialect&);
  void change_metadata(const exchange_ptr&, const naming_parameters&, const naming_dialect&,
                       told::metadata_edit edit);

  /// Proposes for the hosts from `first` on, as many as one entry takes, and goes on behind them.
  void propose(const exchange_ptr& call, const naming_dialect& says,
               std::shared_ptr<const batch> what, std::size_t first, const response& done);

  naming_services services_;
  naming_writes writes_;
  std::shared_ptr<naming_operations> operations_;
};

void overlay_api::add_to(router& routes) {
  const auto add =
      adding_to(routes, shared_from_this(), after_catching_up(operations_->catching_up()));
  const auto add_at_once = adding_to(routes, shared_from_this());
  for (const auto v : {naming_version::v1, naming_version::v2}) {
    const std::string instance =
        v == naming_version::v1 ? "/nacos/v1/ns/instance" : "/nacos/v2/ns/instance";
    add_at_once("PUT", instance, v, &overlay_api::put);
    add("PATCH", instance, v, &overlay_api::patch);
    add("PUT", instance + "/metadata/batch", v, &overlay_api::merge);
    add("DELETE", instance + "/metadata/batch", v, &overlay_api::remove);
  }
}

// ---- one instance ------------------------------------------------------------------------------

/// nacos/behaviour#clients: before version 1.0 clients registered with PUT.
bool registers_by_put(const request& r) {
  const auto agent = naming::parse_agent(r.header("User-Agent").value_or(""));
  return agent && agent->kind == naming::agent_kind::java &&
         agent->version < naming::agent_version{1, 0, 0};
}

void overlay_api::put(const exchange_ptr& call, const naming_parameters& p,
                      const naming_dialect& says) {
  const auto r = read_registration(p, says);
  if (!r) return call->respond(r.error());
  const auto& h = r->instance;
  const auto then = [self = shared_from_this(), p, says](const caller& to) {
    self->update(to.call, p, says);
  };
  const auto& with = operations_->catching_up();
  // Either this node is behind, or it is a registration, which may need no leader.
  if (registers_by_put(call->request()) &&
      !services_.catalogue->find_host(r->service, h.ip, h.port, h.cluster)) {
    return with->before_first_ephemeral(says.caller_of(call), r->service, then);
  }
  with->require(says.caller_of(call), then, r->service);
}

/// All of the overlay: what is not said has its default. Also before a persistent instance is known
/// here.
void overlay_api::update(const exchange_ptr& call, const naming_parameters& p,
                         const naming_dialect& says) {
  const auto r = read_registration(p, says);
  if (!r) return call->respond(r.error());
  const auto& h = r->instance;
  const auto known = services_.catalogue->summary_of(r->service);
  const bool stands = known && services_.catalogue->find_host(r->service, h.ip, h.port, h.cluster);
  if (!stands && registers_by_put(call->request())) {
    return operations_->register_instance(says.caller_of(call), *r,
                                          [call, says] { call->respond(says.done()); });
  }
  if (!known) {
    return call->respond(says.refused(nacos_code::instance_error,
                                      "service not found, namespace: " + r->service.namespace_id +
                                          ", service: " + r->service.grouped()));
  }
  if (known->ephemeral && !stands) {
    return call->respond(says.refused(nacos_code::instance_not_found,
                                      "instance not found, namespace: " + r->service.namespace_id +
                                          ", service: " + r->service.grouped()));
  }
  const auto tag = h.tag();
  const told::overlay_command c{told::verb_change,
                                r->service.view(),
                                tag,
                                {h.enabled, h.weight, h.metadata},
                                writes_.stamp()};
  writes_.propose(
      call, overlays_group, told::encode(c), [call, says] { call->respond(says.done()); },
      [says](const error& why) { return says.failed(why, overlays_group); });
}

void overlay_api::patch(const exchange_ptr& call, const naming_parameters& p,
                        const naming_dialect& says) {
  const auto r = read_identity(p, says);
  if (!r) return call->respond(r.error());
  if (!says.is_v1()) {
    for (const auto* name : {"weight", "enabled", "metadata"}) {
      if (!p.find(name)) return call->respond(says.missing(name));
    }
  }
  auto change = read_patch(p, says);
  if (!change) return call->respond(change.error());
  const auto& wanted = r->instance;
  const auto found =
      services_.catalogue->find_host(r->service, wanted.ip, wanted.port, wanted.cluster);
  if (!found) {
    const auto known = services_.catalogue->summary_of(r->service);
    const bool is_empty = !known || known->instances == 0;
    return call->respond(says.refused(nacos_code::resource_not_found,
                                      is_empty ? "no ips found for cluster " + wanted.cluster +
                                                     " in service " + r->service.grouped()
                                               : "no matched ip found!",
                                      404));
  }
  const auto done = plain_text(200, "ok");  // bare in v2, too. nacos/behaviour#overlays
  auto what = std::make_shared<batch>();
  what->service = r->service;
  what->hosts = {found};
  what->change = std::move(*change);
  propose(call, says, std::move(what), 0, done);
}

// ---- many instances ----------------------------------------------------------------------------

void overlay_api::merge(const exchange_ptr& call, const naming_parameters& p,
                        const naming_dialect& says) {
  change_metadata(call, p, says, told::metadata_edit::merge);
}

void overlay_api::remove(const exchange_ptr& call, const naming_parameters& p,
                         const naming_dialect& says) {
  change_metadata(call, p, says, told::metadata_edit::remove);
}

/// Those of `instances` that stand, all when it names none; of the kind that `consistencyType`
/// says, when it is given.
std::vector<naming::host_ptr> targets_of(const naming::catalogue& all,
                                         const naming::service_key& key,
                                         const batch_targets& named) {
  const auto known = all.summary_of(key);
  if (!known || named.is_ephemeral == !known->ephemeral) return {};
  if (named.instances.empty()) {
    const auto s = all.find(key);
    return s ? s->hosts : std::vector<naming::host_ptr>();
  }
  std::set<std::string> taken;
  std::vector<naming::host_ptr> out;
  for (const auto& each : named.instances) {
    // Taken once, however often it is named.
    auto found = all.find_host(key, each.ip, each.port, each.cluster);
    if (found && taken.insert(found->tag()).second) out.push_back(std::move(found));
  }
  return out;
}

response updated(const std::vector<naming::host_ptr>& hosts, const naming_dialect& says) {
  json names = json::array();
  for (const auto& h : hosts) {
    names.push_back(h->ip + ':' + std::to_string(h->port) + ":unknown:" + h->cluster +
                    (h->ephemeral ? ":ephemeral" : ":persist"));
  }
  return says.data(json{{"updated", std::move(names)}});
}

void overlay_api::change_metadata(const exchange_ptr& call, const naming_parameters& p,
                                  const naming_dialect& says, told::metadata_edit edit) {
  for (const auto* name : {"serviceName", "metadata"}) {
    if (!p.find(name)) return call->respond(says.missing(name));
  }
  const auto s = read_service(p);
  if (!s) return call->respond(says.dressed(s.error(), nacos_code::service_name_error));
  auto metadata = read_metadata(
      p, edit == told::metadata_edit::remove ? null_values::empty : null_values::absent);
  if (!metadata) {
    return call->respond(says.dressed(metadata.error(), nacos_code::instance_metadata_error));
  }
  const auto named = read_targets(p, says);
  if (!named) return call->respond(named.error());
  auto what = std::make_shared<batch>();
  what->service = *s;
  what->hosts = targets_of(*services_.catalogue, *s, *named);
  what->change.edit = edit;
  what->change.metadata = std::move(*metadata);
  if (what->change.metadata.empty() || what->hosts.empty()) {
    return call->respond(updated(what->hosts, says));
  }
  const auto done = updated(what->hosts, says);
  propose(call, says, std::move(what), 0, done);
}

void overlay_api::propose(const exchange_ptr& call, const naming_dialect& says,
                          std::shared_ptr<const batch> what, std::size_t first,
                          const response& done) {
  const auto last = std::min(first + told::patched_instances_max, what->hosts.size());
  std::vector<std::string> tags;  // what the command points into
  tags.reserve(last - first);
  for (auto i = first; i < last; ++i) tags.push_back(what->hosts[i]->tag());
  told::patch_overlays c;
  c.service = what->service.view();
  c.tags.assign(tags.begin(), tags.end());
  c.change = what->change;
  c.stamp = writes_.stamp();
  writes_.propose(
      call, overlays_group, told::encode(c),
      [self = shared_from_this(), call, says, what, last, done] {
        if (last == what->hosts.size()) return call->respond(done);
        self->propose(call, says, what, last, done);
      },
      [says](const error& why) { return says.failed(why, overlays_group); });
}

}  // namespace

void add_naming_overlay_routes(router& routes, const view_ptr& view, const naming_services& naming,
                               const server_options& options) {
  std::make_shared<overlay_api>(view, naming, options)->add_to(routes);
}

}  // namespace troupe::http
