#include "nacos/state/naming/naming_service_messages.hpp"

#include "nacos/state/naming/naming_fields.hpp"

namespace troupe::processors::naming {

namespace {

constexpr auto service_command_type = naming_payloads.command<service_command>();
constexpr auto expire_services_type = naming_payloads.command<expire_services>(verb_service_expire);
constexpr auto change_health_type = naming_payloads.command<change_health>(verb_health);

}  // namespace

void fields(auto& f, is<service_command> auto& m) {
  f("verb", m.verb, as::text{verb_bytes_max});
  f("request", m.service, as::tuple{3});
  f("stamp", m.stamp);
}

void fields(auto& f, is<expire_services> auto& m) {
  expiry_fields(f, m, expired_services_max);
}

void fields(auto& f, is<health_change> auto& m) {
  f("service", m.service);
  f("ip", m.ip, as::name{ip_bytes_max});
  f("port", m.port);
  f("cluster", m.cluster, as::name{cluster_bytes_max});
  f("healthy", m.healthy);
  f("health_reason", m.reason, as::text{health_reason_bytes_max});
}

void fields(auto& f, is<change_health> auto& m) {
  f("changes", m.changes, as::list{health_changes_max, "change", as::tuple{8}});
  f("stamp", m.stamp);
}

std::string encode(const service_command& c) {
  return service_command_type.encode(c);
}

std::string encode(const expire_services& c) {
  return expire_services_type.encode(c);
}

std::string encode(const change_health& c) {
  return change_health_type.encode(c);
}

decoded<service_command> decode_service_command(std::string_view bytes) {
  return service_command_type.decode(bytes);
}

decoded<expire_services> decode_expire_services(std::string_view bytes) {
  return expire_services_type.decode(bytes);
}

decoded<change_health> decode_change_health(std::string_view bytes) {
  return change_health_type.decode(bytes);
}

std::string service_exists_text(const service& s) {
  return "specified service " + grouped_name(s) + " already exists!";
}

std::string service_not_found_text(const service& s) {
  return "service " + grouped_name(s) + " not found!";
}

std::string service_not_empty_text(const service& s) {
  return "Service " + grouped_name(s) +
         " is not empty, can't be delete. Please unregister instance first";
}

}  // namespace troupe::processors::naming
