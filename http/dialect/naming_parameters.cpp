#include "http/dialect/naming_parameters.hpp"

#include "http/dialect/boolean_words.hpp"
#include "http/wire/json_body.hpp"

namespace troupe::http {

namespace {

struct structured_parameter {
  const char* name;
  std::size_t bytes_max;
};
/// Parameters that are read as JSON by some route, which takes twenty times their length. A text of
/// metadata that is longer has more bytes than they may, however it writes them.
constexpr structured_parameter structured[] = {
    {"beat", 64U << 10U},     {"healthChecker", 64U << 10U}, {"instances", 1U << 20U},
    {"metadata", 64U << 10U}, {"selector", 64U << 10U},      {"value", 64U << 10U}};

response too_long(const structured_parameter& p) {
  return illegal_parameter(
      p.name, "it should not have more than " + std::to_string(p.bytes_max) + " bytes.");
}

}  // namespace

response illegal_parameter(std::string_view param, std::string_view why) {
  return plain_text(400, "Param '" + std::string(param) + "' is illegal, " + std::string(why));
}

response plain_text(unsigned status, std::string body) {
  return {status, std::move(body), "text/plain;charset=UTF-8", {}};
}

naming_read<naming_parameters> naming_parameters::of(form_ptr form) {
  if (!form) return raft::unexpected(plain_text(400, std::string(bad_escape)));
  if (auto wrong =
          wrong_boolean(*form, {"ephemeral", "enabled", "enable", "healthy", "valid", "healthyOnly",
                                "heartBeat", "withInstances", "hasIpCount", "useInstancePort4Check",
                                "enabledOnly", "ignoreEmptyService", "onlyStatus", "debug",
                                "checkNamespaceIdExist", "aggregation"})) {
    return raft::unexpected(plain_text(400, std::move(*wrong)));
  }
  naming_parameters p(std::move(form));
  for (const auto& each : structured) {
    const auto text = p.as_sent(each.name).value_or("");
    if (text.size() > each.bytes_max) return raft::unexpected(too_long(each));
    if (nests_too_deep(text)) return raft::unexpected(plain_text(400, too_deep_text(each.name)));
  }
  return p;
}

std::optional<std::string_view> naming_parameters::as_sent(std::string_view name) const {
  return all_->find(name);
}

std::optional<std::string_view> naming_parameters::find(std::string_view name) const {
  const auto found = all_->find(name);
  if (!found) return std::nullopt;
  const auto text = trimmed(*found);
  return text.empty() ? std::nullopt : std::optional(text);
}

std::optional<std::string_view> naming_parameters::find_json(std::string_view name) const {
  const auto text = find(name);
  return text == "null" ? std::nullopt : text;
}

std::string naming_parameters::text(std::string_view name) const {
  return std::string(find(name).value_or(""));
}

naming_read<std::string_view> naming_parameters::require(std::string_view name) const {
  const auto found = find(name);
  if (found) return *found;
  return raft::unexpected(plain_text(400, "Param '" + std::string(name) + "' is required."));
}

std::optional<bool> naming_parameters::flag(std::string_view name) const {
  return read_boolean(find(name).value_or(""));
}

}  // namespace troupe::http
