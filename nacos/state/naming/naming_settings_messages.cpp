#include "nacos/state/naming/naming_settings_messages.hpp"

#include <algorithm>
#include <array>

#include "nacos/state/naming/naming_fields.hpp"

namespace troupe::processors::naming {

namespace {

/// On the wire and on disk: never renumber.
constexpr std::uint64_t operation_settings = 2;

/// clusters_per_service_max of them, each with as much metadata as it may have.
constexpr std::size_t record_fields_max = std::size_t{1} << 19U;

/// nacos/behaviour#checkers
constexpr std::array<std::string_view, 4> checker_types{"TCP", "HTTP", "MYSQL", "NONE"};

constexpr auto settings_command_type =
    naming_payloads.command<settings_command>({}, record_fields_max);
constexpr auto expire_settings_type = naming_payloads.command<expire_settings>(verb_expire);
constexpr auto get_settings_type = naming_payloads.query<get_settings>(operation_settings);
constexpr auto settings_reply_type =
    naming_payloads.reply<settings_reply>(operation_settings, record_fields_max);
constexpr auto settings_record_type =
    naming_payloads.record<settings_record>(operation_settings, record_fields_max);

/// The rule for cluster settings by cluster name. Of two entries with one name, the last counts.
struct as_clusters {
  static void write(codec::field_writer& w, const auto& clusters) {
    w.map(clusters.size());
    for (const auto& [name, cluster] : clusters) {
      w.text(name);
      w("cluster settings", cluster);
    }
  }
  static void read(codec::field_reader& r, std::string_view field, auto& clusters) {
    const auto count = r.map(field, clusters_per_service_max);
    for (std::size_t i = 0; i < count && r.ok(); ++i) {
      const std::string name(r.name("cluster", cluster_bytes_max));
      r("cluster settings", clusters[name] = {});
    }
  }
};

}  // namespace

void fields(auto& f, is<health_checker> auto& m) {
  f.tuple("health checker", 7);
  f("health checker type", m.type);
  f.require(std::find(checker_types.begin(), checker_types.end(), m.type) != checker_types.end(),
            "health checker type: is none of TCP, HTTP, MYSQL and NONE");
  f("health checker path", m.path, as::text{checker_path_bytes_max});
  f("health checker headers", m.headers, as::text{checker_headers_bytes_max});
  f("health checker expected code", m.expected_code, as::at_most{checker_code_max});
  f("health checker user", m.user, as::text{checker_user_bytes_max});
  f("health checker password", m.password, as::text{checker_password_bytes_max});
  f("health checker command", m.command, as::text{checker_command_bytes_max});
}

void fields(auto& f, is<cluster_settings> auto& m) {
  f.tuple("cluster settings", 4);
  f("check port", m.check_port);
  f("use instance port", m.use_instance_port);
  f("health checker", m.checker);
  f("cluster metadata", m.metadata, as_metadata{});
}

void fields(auto& f, is<service_settings> auto& m) {
  f.tuple("settings", 6);
  f("ephemeral", m.ephemeral);
  f("protect threshold", m.protect_threshold, as::between{0, 1});
  f("selector type", m.selector_type, as::name{selector_type_bytes_max});
  f("selector expression", m.selector_expression, as::text{selector_expression_bytes_max});
  f("metadata", m.metadata, as_metadata{});
  f("clusters", m.clusters, as_clusters{});
}

void fields(auto& f, is<settings_record> auto& m) {
  f("written_ms", m.written_ms, as::at_most{proposer_ms_max});
  f("settings", m.settings);
}

void fields(auto& f, is<settings_command> auto& m) {
  f("verb", m.verb, as::text{verb_bytes_max});
  const bool deletes = m.verb == verb_delete;
  f.tuple("request", deletes ? 1 : 2);
  f("service", m.service, as::tuple{3});
  if (!deletes) f("settings", m.settings);
  f("stamp", m.stamp);
}

void fields(auto& f, is<expire_settings> auto& m) {
  expiry_fields(f, m, expired_settings_max);
}

void fields(auto& f, is<get_settings> auto& m) {
  f("service", m.service);
}

void fields(auto& f, is<settings_reply> auto& m) {
  f("known", m.known);
  f("record", m.record);
}

std::string encode(const settings_command& c) {
  return settings_command_type.encode(c);
}

std::string encode(const expire_settings& c) {
  return expire_settings_type.encode(c);
}

std::string encode(const get_settings& q) {
  return get_settings_type.encode(q);
}

std::string encode(const settings_reply& r) {
  return settings_reply_type.encode(r);
}

std::string encode_record(const settings_record& r) {
  return settings_record_type.encode(r);
}

decoded<settings_command> decode_settings_command(std::string_view bytes) {
  return settings_command_type.decode(bytes);
}

decoded<expire_settings> decode_expire_settings(std::string_view bytes) {
  return expire_settings_type.decode(bytes);
}

decoded<get_settings> decode_settings_query(std::string_view bytes) {
  return get_settings_type.decode(bytes);
}

decoded<settings_reply> decode_settings_reply(std::string_view bytes) {
  return settings_reply_type.decode(bytes);
}

decoded<settings_record> decode_settings_record(std::string_view bytes) {
  return settings_record_type.decode(bytes);
}

}  // namespace troupe::processors::naming
