#include "http/admin/quota_json.hpp"

#include <optional>

namespace troupe::http {
namespace {

nlohmann::ordered_json limit_json(std::optional<std::uint64_t> limit, const char* if_unset) {
  if (limit) return *limit == quota::unlimited ? "unlimited" : nlohmann::ordered_json(*limit);
  return if_unset != nullptr ? nlohmann::ordered_json(if_unset) : nullptr;
}

std::optional<std::uint64_t> limit_in(const nlohmann::json& value) {
  if (value == "unlimited") return quota::unlimited;
  if (value == "inherit") return quota::inherit;
  if (!value.is_number_unsigned()) return std::nullopt;
  const auto bytes = value.get<std::uint64_t>();
  return bytes != 0 && bytes <= quota::value_max ? std::optional(bytes) : std::nullopt;
}

}  // namespace

nlohmann::ordered_json describe_quota(const quota& limits) {
  return {{"size_max", limit_json(limits.size_max, nullptr)},
          {"write_rate_max", limit_json(limits.write_rate_max, nullptr)}};
}

nlohmann::ordered_json describe_quota(const quota& limits, const quota& own) {
  auto shown = describe_quota(limits);
  shown["own"] = {{"size_max", limit_json(own.size_max, "inherit")},
                  {"write_rate_max", limit_json(own.write_rate_max, "inherit")}};
  return shown;
}

nlohmann::ordered_json describe_quota(const quota_status& status, bool is_leader) {
  auto shown = describe_quota(status.limits, status.own);
  if (status.limits.size_max) {
    shown["size"] = status.size;
    shown["size_exact"] = status.is_size_exact;
  }
  if (is_leader && status.limits != quota{}) shown["write_rate"] = status.write_rate;
  return shown;
}

raft::expected<quota, std::string> read_quota(const nlohmann::json& body) {
  const std::string malformed =
      R"(body: must be {"size_max":10737418240,"write_rate_max":20971520}, or one of the two)";
  if (!body.is_object() || body.empty()) return raft::unexpected(malformed);
  quota change;
  for (const auto& [name, value] : body.items()) {
    if (name != "size_max" && name != "write_rate_max") return raft::unexpected(malformed);
    auto& limit = name == "size_max" ? change.size_max : change.write_rate_max;
    limit = limit_in(value);
    if (limit) continue;
    return raft::unexpected(name + ": must be a whole number of bytes from 1 to " +
                            std::to_string(quota::value_max) + R"(, "unlimited" or "inherit")");
  }
  return change;
}

}  // namespace troupe::http
