#include "nacos/grpc/requests/naming_requests.hpp"

#include <algorithm>
#include <charconv>
#include <chrono>
#include <optional>
#include <utility>

#include "nacos/grpc/requests/service_list.hpp"
#include "nacos/grpc/requests/unary_call.hpp"
#include "nacos/naming/json_text.hpp"
#include "nacos/operations/name_rules.hpp"
#include "nacos/operations/naming_operations.hpp"
#include "nacos/operations/resources.hpp"

namespace troupe::grpc {

namespace {

constexpr std::string_view register_one = "registerInstance";
constexpr std::string_view deregister_one = "deregisterInstance";
constexpr std::string_view register_all = "batchRegisterInstance";

/// Clients time out after 3 s and should receive the error before that.
constexpr std::chrono::milliseconds write_timeout{2'500};

std::string_view word_at(unary_call& call, const body_json& object, const char* key) {
  return http::trimmed(call.text(object, key));
}

/// Returns 0 unless the field is a positive number.
std::uint64_t count_at(const body_json& object, const char* key) {
  const auto text = text_at(object, key);
  double count = 0;
  std::from_chars(text.data(), text.data() + text.size(), count);
  return count > 0 ? static_cast<std::uint64_t>(std::min<double>(count, UINT32_MAX)) : 0;
}

http::service_request service_in(unary_call& call) {
  const auto& body = call.body();
  return {word_at(call, body, "namespace"), word_at(call, body, "groupName"),
          word_at(call, body, "serviceName")};
}

/// Reads an instance and checks its limits.
http::checked<http::instance_request> instance_in(unary_call& call, const body_json& instance) {
  http::instance_request r{service_in(call), word_at(call, instance, "clusterName"),
                           word_at(call, instance, "ip")};
  for (const auto& [name, to] :
       {std::pair("enabled", &r.enabled), std::pair("healthy", &r.healthy)}) {
    const auto& sent = field_at(instance, name);
    const auto flag = sent.is_boolean()
                          ? sent.get<bool>()
                          : http::parse_flag(name, word_at(call, instance, name), true);
    if (!flag) return over_limit(flag.error());
    *to = *flag;
  }
  r.port = http::parse_port(http::trimmed(text_at(instance, "port")));
  r.weight = http::parse_weight(http::trimmed(text_at(instance, "weight")));
  const auto& object = field_at(instance, "metadata");
  auto metadata = http::metadata_from(object);
  if (metadata && metadata->size() == object.size() && !http::check_limits(*metadata)) {
    r.metadata = std::move(*metadata);
  } else {
    // Not a valid object without nulls: the remaining rules apply to the serialized form.
    const auto text = text_at(instance, "metadata");
    if (auto bad = http::check_metadata_text(text)) return over_limit(*bad);
    r.metadata = http::parse_metadata(http::trimmed(text));
  }
  if (auto bad = http::check_limits(r)) return over_limit(*bad);
  return r;
}

http::checked<http::registration> registration_in(unary_call& call, const body_json& instance) {
  auto sent = instance_in(call, instance);
  if (!sent) return raft::unexpected(sent.error());
  auto r = http::validate_registration(std::move(*sent));
  if (!r) return r;
  const auto id = call.text(instance, "instanceId");
  if (id.size() > processors::naming::instance_id_bytes_max) {
    return over_limit(http::too_long("instanceId", processors::naming::instance_id_bytes_max));
  }
  r->instance.generated_id = id;
  return r;
}

http::checked<naming::service_key> service_key_in(unary_call& call, std::string_view clusters) {
  auto r = service_in(call);
  r.clusters = clusters;
  if (const auto bad = http::check_limits(r)) return over_limit(*bad);
  return http::validate_service(r);
}

std::string_view clusters_in(unary_call& call) {
  return call.find(call.body(), "cluster").value_or(call.text(call.body(), "clusters"));
}

resources named_service(unary_call& call) {
  return {http::service_resource(service_in(call))};
}

resources listed_services(unary_call& call) {
  return {http::service_list_resource(service_in(call))};
}

json_members type_alone(const body_json& body) {
  json_members m;
  const auto type = text_at(body, "type");
  return type.empty() ? m : m.text("type", type);
}

/// Has no timestamp, so that clients that ignore the result code do not treat it as an update.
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
        operations_(
            std::make_shared<http::naming_operations>(view, services_, options, write_timeout)) {}

  void instance(const call_ptr& call);
  void batch(const call_ptr& call);
  void persistent(const call_ptr& call);
  void query(const call_ptr& call);
  void subscribe(const call_ptr& call);
  void list(const call_ptr& call);

 private:
  void publish(const call_ptr& call, const naming::service_key& service,
               std::vector<http::registration> instances);
  void published(const call_ptr& call) const;
  void respond_with_list(const call_ptr& call, const naming::service_key& key,
                         const std::string& clusters, bool healthy_only);
  [[nodiscard]] json_members listed(const naming::service_key& key,
                                    const naming::stamped_service& found, std::string_view clusters,
                                    bool healthy_only) const;

  http::naming_services services_;
  std::shared_ptr<service_subscribers> subscribers_;
  std::function<std::uint64_t()> steady_ms_;
  std::function<std::uint64_t()> now_ms_;
  std::shared_ptr<http::naming_operations> operations_;
};

// ---- instances ----------------------------------------------------------------------------------

void naming_api::publish(const call_ptr& call, const naming::service_key& service,
                         std::vector<http::registration> instances) {
  operations_->publish({call}, call->who()->name(), service, std::move(instances),
                       [self = shared_from_this(), call] { self->published(call); });
}

void naming_api::published(const call_ptr& call) const {
  const auto& owner = *call->who();
  if (owner.has_ended()) {
    // The session's cleanup may have run before these instances were added.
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
  const auto& instance = field_at(call->body(), "instance");
  if (type == deregister_one) {
    const auto sent = instance_in(*call, instance);
    if (!sent) return call->refuse(sent.error());
    // Removes whatever the connection has in the service: the client may have changed the address.
    const auto service = http::validate_service(sent->service);
    return service ? publish(call, *service, {}) : call->refuse(service.error());
  }
  if (type != register_one) {
    return call->refuse(nacos_error::invalid, "Unsupported request type " + type);
  }
  auto r = registration_in(*call, instance);
  if (!r) return call->refuse(r.error());
  const auto service = r->service;
  std::vector<http::registration> one;
  one.push_back(std::move(*r));
  publish(call, service, std::move(one));
}

void naming_api::batch(const call_ptr& call) {
  const auto type = text_at(call->body(), "type");
  if (type != register_all) {
    return call->refuse(nacos_error::invalid, "Unsupported request type " + type);
  }
  const auto service = service_key_in(*call, {});
  if (!service) return call->refuse(service.error());
  std::vector<http::registration> instances;
  for (const auto& instance : field_at(call->body(), "instances")) {
    auto r = registration_in(*call, instance);
    if (!r) return call->refuse(r.error());
    instances.push_back(std::move(*r));
  }
  publish(call, *service, std::move(instances));
}

void naming_api::persistent(const call_ptr& call) {
  const auto type = text_at(call->body(), "type");
  if (type != register_one && type != deregister_one) {
    return call->refuse(nacos_error::invalid, "Unsupported request type " + type);
  }
  auto r = registration_in(*call, field_at(call->body(), "instance"));
  if (!r) return call->refuse(r.error());
  r->ephemeral = false;
  const auto done = [call] { call->succeed(type_alone(call->body())); };
  if (type == register_one) return operations_->register_instance({call}, std::move(*r), done);
  operations_->deregister_instance({call}, *r, done);
}

// ---- lists --------------------------------------------------------------------------------------

json_members service_info_member(std::string_view list) {
  json_members m;
  m.json("serviceInfo", list);
  return m;
}

void naming_api::respond_with_list(const call_ptr& call, const naming::service_key& key,
                                   const std::string& clusters, bool healthy_only) {
  const auto found = services_.catalogue->find_stamped(key, now_ms_());
  if (!found.shown || found.shown->hosts.size() <= http::told_at_once_max) {
    return call->succeed(listed(key, found, clusters, healthy_only));
  }
  call->post_aside([self = shared_from_this(), call, key, found, clusters, healthy_only] {
    call->succeed(self->listed(key, found, clusters, healthy_only));
  });
}

json_members naming_api::listed(const naming::service_key& key,
                                const naming::stamped_service& found, std::string_view clusters,
                                bool healthy_only) const {
  const auto hosts =
      services_.lists->hosts_of(found.shown.get(), http::split_clusters(clusters), healthy_only);
  const list_wanted wanted{clusters, healthy_only, services_.switches->now()->push_cache_ms};
  return service_info_member(list_json(key, *hosts, found.reference_ms, wanted));
}

void naming_api::query(const call_ptr& call) {
  const auto s = service_key_in(*call, clusters_in(*call));
  if (!s) return call->refuse(s.error());
  const auto& body = call->body();
  // Python clients send "healthOnly".
  const bool healthy_only = flag_at(body, "healthyOnly") || flag_at(body, "healthOnly");
  respond_with_list(call, *s, text_at(body, "cluster"), healthy_only);
}

void naming_api::subscribe(const call_ptr& call) {
  const auto s = service_key_in(*call, clusters_in(*call));
  if (!s) return call->refuse(s.error());
  const auto clusters = text_at(call->body(), "clusters");
  if (!flag_at(call->body(), "subscribe")) {
    subscribers_->unsubscribe(call->who(), *s, clusters);
    return respond_with_list(call, *s, clusters, false);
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
        call->succeed(service_info_member(list->json));
        subscribers->answered(who, key, clusters, steady_ms());
        if (who->has_ended()) subscribers->forget(who);
      });
}

/// Unlike HTTP, sets no limit on the page size: clients request all names as one page.
void naming_api::list(const call_ptr& call) {
  const auto r = service_in(*call);
  if (const auto bad = http::check_limits(r)) return call->refuse(over_limit(*bad).error());
  http::post_aside(call, [self = shared_from_this(), call, r] {
    constexpr std::uint64_t usual_size = 10;
    const auto size = count_at(call->body(), "pageSize");
    const http::naming_page page{std::max<std::uint64_t>(1, count_at(call->body(), "pageNo")),
                                 size == 0 ? usual_size : size};
    const auto found = http::list_service_names(*self->services_.catalogue, r, page);
    std::string names;
    for (const auto& name : found.names) {
      names += names.empty() ? '[' : ',';
      naming::append_json(names, name);
    }
    names += names.empty() ? "[]" : "]";
    json_members more;
    call->succeed(more.number("count", found.count).json("serviceNames", names));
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
  using enum http::access_mode;
  kinds["InstanceRequest"] = {"InstanceResponse", instance,   write,
                              named_service,      type_alone, handler(&naming_api::instance)};
  kinds["BatchInstanceRequest"] = {
      "BatchInstanceResponse", instance,   write,
      named_service,           type_alone, handler(&naming_api::batch)};
  kinds["PersistentInstanceRequest"] = {
      "InstanceResponse", instance,   write,
      named_service,      type_alone, handler(&naming_api::persistent)};
  kinds["ServiceQueryRequest"] = {"QueryServiceResponse", list,       read,
                                  named_service,          empty_list, handler(&naming_api::query)};
  kinds["SubscribeServiceRequest"] = {
      "SubscribeServiceResponse",     list, read, named_service, empty_list,
      handler(&naming_api::subscribe)};
  kinds["ServiceListRequest"] = {
      "ServiceListResponse", "/nacos/v1/ns/service/list", read, listed_services,
      no_services,           handler(&naming_api::list)};
}

}  // namespace troupe::grpc
