#include "nacos/grpc/requests/naming_requests.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <utility>

#include "nacos/grpc/requests/service_list.hpp"
#include "nacos/grpc/requests/unary_call.hpp"
#include "nacos/http/naming/ephemeral_answers.hpp"
#include "nacos/http/naming/instance_entries.hpp"
#include "nacos/http/naming/instance_parameters.hpp"
#include "nacos/http/naming/naming_handler.hpp"
#include "nacos/http/naming/naming_pages.hpp"
#include "nacos/http/naming/service_parameters.hpp"
#include "nacos/naming/json_text.hpp"
#include "nacos/operations/instance_ids.hpp"
#include "nacos/operations/naming_writes.hpp"

namespace troupe::grpc {

namespace {

namespace told = processors::naming;
using http::naming_parameters;

constexpr std::string_view register_one = "registerInstance";
constexpr std::string_view deregister_one = "deregisterInstance";
constexpr std::string_view register_all = "batchRegisterInstance";

/// Clients wait 3 s for an answer: they are to hear why it failed.
constexpr std::chrono::milliseconds write_timeout{2'500};

/// Refusals as plain texts.
const http::naming_dialect plainly(http::naming_version::v1);

void add_service(plain_request& to, const body_json& body) {
  add_field(to, "namespaceId", body, "namespace");
  add_field(to, "serviceName", body, "serviceName");
  add_field(to, "groupName", body, "groupName");
}

void add_instance(plain_request& to, const body_json& instance) {
  for (const auto* name :
       {"ip", "port", "weight", "healthy", "enabled", "clusterName", "metadata"}) {
    add_field(to, name, instance, name);
  }
}

plain_request read_instance(body_json& body) {
  plain_request r;
  add_service(r, body);
  add_instance(r, field_at(body, "instance"));
  return r;
}

/// What decides about access: the instances are read one by one.
plain_request read_service_alone(body_json& body) {
  plain_request r;
  add_service(r, body);
  return r;
}

plain_request read_list(body_json& body) {
  auto r = read_service_alone(body);
  add_field(r, "clusters", body, "cluster");
  add_field(r, "clusters", body, "clusters");
  return r;
}

json_members type_alone(const body_json& body) {
  json_members m;
  const auto type = text_at(body, "type");
  return type.empty() ? m : m.text("type", type);
}

/// Not stamped: clients that do not look whether it succeeded must not take it for news.
json_members empty_list(const body_json& body) {
  const auto group = text_at(body, "groupName");
  const naming::service_key key{
      {}, group.empty() ? "DEFAULT_GROUP" : group, text_at(body, "serviceName")};
  const auto clusters =
      text_at(body, field_at(body, "clusters").is_null() ? "cluster" : "clusters");
  list_wanted wanted;
  wanted.clusters = clusters;
  json_members m;
  return m.json("serviceInfo", list_of(key, nullptr, 0, wanted).json);
}

json_members no_services(const body_json&) {
  json_members m;
  return m.number("count", 0).json("serviceNames", "[]");
}

class naming_api : public std::enable_shared_from_this<naming_api> {
 public:
  naming_api(const http::view_ptr& view, http::naming_services services,
             std::shared_ptr<service_subscribers> subscribers, const http::server_options& options,
             std::function<std::uint64_t()> steady_ms)
      : services_(std::move(services)),
        subscribers_(std::move(subscribers)),
        steady_ms_(std::move(steady_ms)),
        now_ms_(http::clock_of(options)),
        writes_(view, options) {}

  void instance(const call_ptr& call);
  void batch(const call_ptr& call);
  void persistent(const call_ptr& call);
  void query(const call_ptr& call);
  void subscribe(const call_ptr& call);
  void list(const call_ptr& call);

 private:
  void publish(const call_ptr& call, const naming::service_key& service,
               std::vector<naming::host> hosts);
  void tell(const call_ptr& call, const naming::service_key& key, const std::string& clusters,
            bool healthy_only);
  std::optional<http::registration> read(const call_ptr& call, const naming_parameters& p);

  http::naming_services services_;
  std::shared_ptr<service_subscribers> subscribers_;
  std::function<std::uint64_t()> steady_ms_;
  std::function<std::uint64_t()> now_ms_;
  http::naming_writes writes_;
};

/// The parameters that HTTP would have, checked; nothing when they were refused.
std::optional<naming_parameters> checked(const call_ptr& call, const http::form_ptr& form) {
  const auto p = naming_parameters::of(form);
  auto bad = p ? http::check_parameters(*p) : std::optional(p.error());
  if (!bad) return *p;
  call->refuse(nacos_error::invalid, "Param check invalid:" + bad->body);
  return std::nullopt;
}

std::optional<naming::service_key> service_in(const call_ptr& call, const naming_parameters& p) {
  auto s = http::service_of(p, plainly);
  if (s) return std::move(*s);
  call->respond(s.error());
  return std::nullopt;
}

// ---- instances ----------------------------------------------------------------------------------

std::optional<http::registration> naming_api::read(const call_ptr& call,
                                                   const naming_parameters& p) {
  auto r = http::read_registration(p, plainly);
  if (!r) {
    call->respond(r.error());
    return std::nullopt;
  }
  r->instance.generated_id =
      http::generated_id(*r, services_.catalogue->find(r->service), writes_.stamp());
  return std::move(*r);
}

void naming_api::publish(const call_ptr& call, const naming::service_key& service,
                         std::vector<naming::host> hosts) {
  const auto& owner = *call->who();
  const auto failed = services_.ephemeral->publish(owner.name(), service, std::move(hosts));
  if (failed) return call->respond(http::ephemeral_failed(plainly, *failed, service));
  if (owner.has_ended()) {
    // Whoever ended it may have been here before the instances were.
    while (services_.ephemeral->end(owner.name())) {
    }
    return call->answer_with(
        error_response(nacos_error::unregistered, "Connection is unregistered."),
        http::request_outcome::refused);
  }
  call->succeed(type_alone(call->body()));
}

void naming_api::instance(const call_ptr& call) {
  const auto type = text_at(call->body(), "type");
  const auto p = checked(call, call->form());
  if (!p) return;
  if (type == deregister_one) {
    // Whatever this connection has there: clients may have changed the address meanwhile.
    if (const auto s = service_in(call, *p)) publish(call, *s, {});
    return;
  }
  if (type != register_one) {
    return call->refuse(nacos_error::invalid, "Unsupported request type " + type);
  }
  auto r = read(call, *p);
  if (r) publish(call, r->service, {std::move(r->instance)});
}

void naming_api::batch(const call_ptr& call) {
  const auto type = text_at(call->body(), "type");
  if (type != register_all) {
    return call->refuse(nacos_error::invalid, "Unsupported request type " + type);
  }
  const auto p = checked(call, call->form());
  if (!p) return;
  const auto service = service_in(call, *p);
  if (!service) return;
  std::vector<naming::host> hosts;
  for (const auto& instance : field_at(call->body(), "instances")) {
    plain_request one;
    add_service(one, call->body());
    add_instance(one, instance);
    const auto of_one = checked(call, one.form);
    if (!of_one) return;
    auto r = read(call, *of_one);
    if (!r) return;
    hosts.push_back(std::move(r->instance));
  }
  publish(call, *service, std::move(hosts));
}

void naming_api::persistent(const call_ptr& call) {
  const auto type = text_at(call->body(), "type");
  const bool registers = type == register_one;
  if (!registers && type != deregister_one) {
    return call->refuse(nacos_error::invalid, "Unsupported request type " + type);
  }
  const auto p = checked(call, call->form());
  if (!p) return;
  const auto r = read(call, *p);
  if (!r) return;
  const auto known = services_.catalogue->find(r->service);
  if (known && known->ephemeral) {
    if (!registers) return call->succeed(type_alone(call->body()));
    return call->refuse(nacos_error::invalid, http::mixing_text(r->service, false));
  }
  propose_options options;
  options.timeout = write_timeout;
  writes_.propose(
      call, http::instances_group,
      http::instance_entry(registers ? told::verb_add : told::verb_delete, *r, *services_.catalogue,
                           writes_.stamp()),
      [call] { call->succeed(type_alone(call->body())); },
      [](const error& why) { return http::instance_entry_failed(plainly, why); }, options);
}

// ---- lists --------------------------------------------------------------------------------------

json_members service_info_member(const service_list& list) {
  json_members m;
  return m.json("serviceInfo", list.json);
}

void naming_api::tell(const call_ptr& call, const naming::service_key& key,
                      const std::string& clusters, bool healthy_only) {
  const auto known = services_.catalogue->find(key);
  http::answer_telling(
      known ? known->hosts.size() : 0, call,
      [self = shared_from_this(), call, key, clusters, healthy_only] {
        const auto found = self->services_.catalogue->find_stamped(key, self->now_ms_());
        const list_wanted wanted{clusters, healthy_only,
                                 self->services_.switches->now()->push_cache_ms};
        call->succeed(
            service_info_member(list_of(key, found.shown.get(), found.reference_ms, wanted)));
      });
}

void naming_api::query(const call_ptr& call) {
  const auto p = checked(call, call->form());
  if (!p) return;
  const auto s = service_in(call, *p);
  if (!s) return;
  const auto& body = call->body();
  // Clients in Python write it so.
  const bool healthy_only = flag_at(body, "healthyOnly") || flag_at(body, "healthOnly");
  tell(call, *s, text_at(body, "cluster"), healthy_only);
}

void naming_api::subscribe(const call_ptr& call) {
  const auto p = checked(call, call->form());
  if (!p) return;
  const auto s = service_in(call, *p);
  if (!s) return;
  const auto clusters = text_at(call->body(), "clusters");
  if (!flag_at(call->body(), "subscribe")) {
    subscribers_->unsubscribe(call->who(), *s, clusters);
    return tell(call, *s, clusters, false);
  }
  const auto known = services_.catalogue->find(*s);
  http::answer_telling(
      known ? known->hosts.size() : 0, call,
      [subscribers = subscribers_, steady_ms = steady_ms_, call, key = *s, clusters] {
        const auto& who = call->who();
        const auto list = subscribers->subscribe(who, key, clusters);
        if (!list) {
          return call->refuse(nacos_error::too_much, "too many subscriptions on this node");
        }
        call->succeed(service_info_member(*list));
        subscribers->answered(who, key, clusters, steady_ms());
        if (who->has_ended()) subscribers->forget(who);
      });
}

/// Names of one service group; all of them where a client asks for a page of any size.
void naming_api::list(const call_ptr& call) {
  const auto p = checked(call, call->form());
  if (!p) return;
  http::post_aside(call, [self = shared_from_this(), call, p = *p] {
    const auto number_at = [&](const char* key) -> std::uint64_t {
      const auto& value = field_at(call->body(), key);
      return value.is_number()
                 ? static_cast<std::uint64_t>(std::max<std::int64_t>(0, value.get<std::int64_t>()))
                 : 0;
    };
    constexpr std::uint64_t usual_size = 10;
    const auto size = number_at("pageSize");
    const http::naming_page page{std::max<std::uint64_t>(1, number_at("pageNo")),
                                 size == 0 ? usual_size : size};
    const auto wanted = p.find("groupName").value_or("DEFAULT_GROUP");
    std::uint64_t count = 0;
    std::string names;
    self->services_.catalogue->each(p.find("namespaceId").value_or("public"), [&](const auto& s) {
      if (s->key.service_group != wanted) return s->key.service_group < wanted;
      if (!page.holds(count++)) return true;
      names += names.empty() ? '[' : ',';
      naming::append_json(names, s->key.name);
      return true;
    });
    names += names.empty() ? "[]" : "]";
    json_members more;
    call->succeed(more.number("count", count).json("serviceNames", names));
  });
}

}  // namespace

void add_naming_requests(request_kinds& kinds, const http::view_ptr& view,
                         const http::naming_services& services,
                         const std::shared_ptr<service_subscribers>& subscribers,
                         const http::server_options& options,
                         std::function<std::uint64_t()> steady_ms) {
  const auto api =
      std::make_shared<naming_api>(view, services, subscribers, options, std::move(steady_ms));
  const auto handler = [&api](void (naming_api::*handle)(const call_ptr&)) {
    return [api, handle](const call_ptr& call) { (api.get()->*handle)(call); };
  };
  constexpr std::string_view instance = "/nacos/v1/ns/instance";
  constexpr std::string_view list = "/nacos/v1/ns/instance/list";
  kinds["InstanceRequest"] = {"InstanceResponse", "POST",     instance,
                              read_instance,      type_alone, handler(&naming_api::instance)};
  kinds["BatchInstanceRequest"] = {
      "BatchInstanceResponse", "POST",     instance,
      read_service_alone,      type_alone, handler(&naming_api::batch)};
  kinds["PersistentInstanceRequest"] = {"InstanceResponse", "POST",
                                        instance,           read_instance,
                                        type_alone,         handler(&naming_api::persistent)};
  kinds["ServiceQueryRequest"] = {"QueryServiceResponse",     "GET", list, read_list, empty_list,
                                  handler(&naming_api::query)};
  kinds["SubscribeServiceRequest"] = {
      "SubscribeServiceResponse",     "GET", list, read_list, empty_list,
      handler(&naming_api::subscribe)};
  kinds["ServiceListRequest"] = {"ServiceListResponse", "GET",       "/nacos/v1/ns/service/list",
                                 read_service_alone,    no_services, handler(&naming_api::list)};
}

}  // namespace troupe::grpc
