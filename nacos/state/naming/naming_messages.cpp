#include "nacos/state/naming/naming_messages.hpp"

#include "nacos/state/naming/naming_fields.hpp"

namespace troupe::processors::naming {

namespace {

/// A full service of instances with some metadata each; our own replies only.
constexpr std::size_t reply_fields_max = std::size_t{1} << 24U;

/// On the wire: never renumber.
enum class operation : std::uint8_t { write = operation_write, list = 2, instance = 5 };

constexpr auto command_type = naming_payloads.command<command>();
constexpr auto write_reply_type = naming_payloads.reply<write_reply>(operation::write);
constexpr auto list_instances_type = naming_payloads.query<list_instances>(operation::list);
constexpr auto instances_reply_type =
    naming_payloads.reply<instances_reply>(operation::list, reply_fields_max);
constexpr auto instance_type = naming_payloads.record<instance>(operation::instance);

/// What a proposer says of an instance.
void proposed_fields(auto& f, is<instance> auto& m) {
  f("ip", m.ip, as::name{ip_bytes_max});
  f("port", m.port);
  f("cluster", m.cluster, as::name{cluster_bytes_max});
  f("healthy", m.healthy);
  f("enabled", m.enabled);
  f("weight", m.weight, as::between{0, weight_max});
  f("instance id", m.instance_id, as::text{instance_id_bytes_max});
  f("metadata", m.metadata, as_metadata{});
}

}  // namespace

/// As it stands, with what the processor knows of its health.
void fields(auto& f, is<instance> auto& m) {
  f.tuple("instance", 10);
  proposed_fields(f, m);
  f("health_since_ms", m.health_since_ms, as::at_most{proposer_ms_max});
  f("health_reason", m.health_reason, as::text{health_reason_bytes_max});
}

void fields(auto& f, is<command> auto& m) {
  f("verb", m.verb, as::text{verb_bytes_max});
  f.tuple("request", 4);
  f.tuple("service", 4);
  f("service", m.service);
  f("ephemeral", m.ephemeral);
  f.tuple("instance", 8);
  proposed_fields(f, m.instance);
  f("keep_health", m.keep_health);
  const auto derived = client_id(m.instance.ip, m.instance.port);
  std::string_view client = derived;
  f("client id", client, as::text{ip_bytes_max + 16});
  f.require(client == derived, "client id: is not the one of ip and port");
  f("stamp", m.stamp);
}

void fields(auto& f, is<write_reply> auto& m) {
  f("changed", m.changed);
  f("revision", m.revision);
}

void fields(auto& f, is<list_instances> auto& m) {
  f("service", m.service);
  f("clusters", m.clusters, as::list{clusters_asked_max, "cluster", as::text{cluster_bytes_max}});
}

void fields(auto& f, is<instances_reply> auto& m) {
  f("known", m.known);
  f("revision", m.revision);
  f("changed_ms", m.changed_ms);
  f("total", m.total);
  f("instances", m.instances, as::list{instances_per_service_max, "instance"});
}

std::string grouped_name(const service& s) {
  return std::string(s.service_group).append("@@").append(s.name);
}

std::string client_id(std::string_view ip, std::uint16_t port) {
  return std::string(ip).append(":").append(std::to_string(port)).append("#false");
}

std::string instance_id(const service& s, const instance& i) {
  if (!i.instance_id.empty()) return std::string(i.instance_id);
  return std::string(i.ip) + '#' + std::to_string(i.port) + '#' + std::string(i.cluster) + '#' +
         grouped_name(s);
}

std::string encode(const command& c) {
  return command_type.encode(c);
}

std::string encode(const write_reply& r) {
  return write_reply_type.encode(r);
}

std::string encode(const list_instances& q) {
  return list_instances_type.encode(q);
}

std::string encode(const instances_reply& r) {
  return instances_reply_type.encode(r);
}

std::string encode_record(const instance& i) {
  return instance_type.encode(i);
}

decoded<std::string_view> decode_verb(std::string_view bytes) {
  payload_reader r(bytes, format_version, payload_kind::command);
  const auto verb = r.text("verb", verb_bytes_max);
  if (!r.ok()) return raft::unexpected(r.error());
  return verb;
}

decoded<command> decode_command(std::string_view bytes) {
  return command_type.decode(bytes);
}

decoded<list_instances> decode_query(std::string_view bytes) {
  return list_instances_type.decode(bytes);
}

decoded<write_reply> decode_write_reply(std::string_view bytes) {
  return write_reply_type.decode(bytes);
}

decoded<instances_reply> decode_instances_reply(std::string_view bytes) {
  return instances_reply_type.decode(bytes);
}

decoded<instance> decode_record(std::string_view bytes) {
  return instance_type.decode(bytes);
}

}  // namespace troupe::processors::naming
