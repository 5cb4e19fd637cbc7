#include "bench/nacos/requests.hpp"

#include <chrono>

#include "bench/nacos/grpc_wire.hpp"

namespace troupe::bench::nacos {
namespace {

std::vector<std::size_t> offsets_of(std::string_view text, std::string_view word) {
  std::vector<std::size_t> offsets;
  for (auto at = text.find(word); at != text.npos; at = text.find(word, at + word.size())) {
    offsets.push_back(at);
  }
  return offsets;
}

void put_digits(char* at, std::size_t count, std::uint64_t number) {
  for (; count > 0; number /= 10) at[--count] = static_cast<char>('0' + number % 10);
}

std::string stamp_form() {
  return std::string(stamp_prefix).append(key_placeholder).append(version_placeholder);
}

std::string name_form(const settings& s) {
  return (s.load + "-" + s.tag + "-").append(key_placeholder);
}

request_form naming_request(const settings& s, std::string_view type, const std::string& fields) {
  return request_form(grpc_message(type, R"({"headers":{},"namespace":"public","serviceName":")" +
                                             name_form(s) + R"(","groupName":"DEFAULT_GROUP",)" +
                                             fields + R"(,"module":"naming"})"));
}

request_form config_request(const settings& s, std::string_view type, const std::string& fields) {
  return request_form(grpc_message(type, R"({"headers":{},"dataId":")" + name_form(s) +
                                             R"(","group":"DEFAULT_GROUP","tenant":"")" + fields +
                                             R"(,"module":"config"})"));
}

request_form http_get(const std::string& target) {
  return request_form("GET " + target + " HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n");
}

/// On loopback, so that a server that probes its instances contacts no other host.
std::string instance_json(std::size_t number, bool is_ephemeral, bool has_stamp) {
  return R"({"ip":"127.0.0.)" + std::to_string(number % 250 + 1) + R"(","port":)" +
         std::to_string(12'000 + number / 250) +
         R"(,"weight":1.0,"healthy":true,"enabled":true,"ephemeral":)" +
         (is_ephemeral ? "true" : "false") + R"(,"clusterName":"DEFAULT","metadata":{"zone":"b")" +
         (has_stamp ? R"(,"v":")" + stamp_form() + '"' : "") + "}}";
}

}  // namespace

request_form::request_form(std::string bytes)
    : bytes_(std::move(bytes)),
      key_offsets_(offsets_of(bytes_, key_placeholder)),
      version_offsets_(offsets_of(bytes_, version_placeholder)) {}

std::string_view request_form::with(stamp values) {
  for (const auto at : key_offsets_) put_digits(&bytes_[at], key_placeholder.size(), values.key);
  for (const auto at : version_offsets_) {
    put_digits(&bytes_[at], version_placeholder.size(), values.version);
  }
  return bytes_;
}

std::uint64_t next_version() {
  static std::uint64_t last =
      std::chrono::system_clock::now().time_since_epoch() / std::chrono::microseconds(1);
  return ++last;
}

std::string setup_request(const std::string& module) {
  return grpc_message("ConnectionSetupRequest",
                      R"({"clientVersion":"Nacos-Java-Client:v2.5.1","tenant":"",)"
                      R"("labels":{"source":"sdk","module":")" +
                          module + R"(","AppName":"load"},"module":"internal"})");
}

request_form registration(const settings& s, std::size_t number, bool is_ephemeral) {
  return naming_request(
      s, is_ephemeral ? "InstanceRequest" : s.persistent_type,
      R"("type":"registerInstance","instance":)" + instance_json(number, is_ephemeral, true));
}

request_form batch_registration(const settings& s) {
  auto list = instance_json(0, true, true);
  for (std::size_t n = 1; n < s.instances; ++n) list += ',' + instance_json(n, true, false);
  return naming_request(s, "BatchInstanceRequest",
                        R"("type":"batchRegisterInstance","instances":[)" + list + "]");
}

request_form service_query(const settings& s) {
  return naming_request(s, "ServiceQueryRequest",
                        R"("cluster":"","healthyOnly":false,"udpPort":0)");
}

request_form http_service_query(const settings& s) {
  return http_get("/nacos/v1/ns/instance/list?namespaceId=public&serviceName=DEFAULT_GROUP%40%40" +
                  name_form(s));
}

request_form subscription(const settings& s) {
  return naming_request(s, "SubscribeServiceRequest", R"("subscribe":true,"clusters":"")");
}

std::string properties(const settings& s, std::string_view newline) {
  std::string text;
  for (std::size_t n = 0, bytes = stamp_form().size(); bytes < s.bytes; ++n) {
    const auto scattered = (n + 1) * 2'654'435'761 % 2'147'483'647;
    const auto line = "app.setting" + std::to_string(n) + "=" + std::to_string(scattered);
    text.append(newline).append(line);
    bytes += 1 + line.size();
  }
  return text;
}

request_form publication(const settings& s) {
  return config_request(s, "ConfigPublishRequest",
                        R"(,"content":")" + stamp_form() + properties(s, "\\n") +
                            R"(","additionMap":{"type":"properties"})");
}

request_form config_query(const settings& s) {
  return config_request(s, "ConfigQueryRequest", "");
}

request_form http_config_query(const settings& s) {
  return http_get("/nacos/v1/cs/configs?group=DEFAULT_GROUP&dataId=" + name_form(s));
}

}  // namespace troupe::bench::nacos
