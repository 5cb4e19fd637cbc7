#include "nacos/http/naming/instance_parameters.hpp"

#include "http/wire/json_body.hpp"
#include "http/wire/text_forms.hpp"
#include "nacos/naming/json_text.hpp"

namespace troupe::http {

namespace {

using read_json = nlohmann::json;
using processors::naming::metadata_edit;

/// Clients write numbers and booleans as such or as texts. nacos/behaviour#beats.
std::string text_at(const read_json& object, const char* key) {
  const auto found = object.find(key);
  if (found == object.end() || found->is_null()) return {};
  return found->is_string() ? found->get<std::string>() : found->dump();
}

void append(std::string& form, std::string_view name, std::string_view value) {
  if (value.empty()) return;
  form.append(form.empty() ? "" : "&").append(name).append("=").append(percent_encode(value));
}

/// What a full beat says, as the parameters of a registration, so that the same rules hold.
naming_read<naming_parameters> parameters_of(const read_json& beat, const naming_parameters& p) {
  std::string form;
  for (const auto* kept : {"serviceName", "groupName", "namespaceId"}) {
    append(form, kept, p.find(kept).value_or(""));
  }
  const auto cluster = text_at(beat, "cluster");
  append(form, "clusterName",
         cluster.empty() ? p.find("clusterName").value_or("") : std::string_view(cluster));
  for (const auto* key : {"ip", "port", "weight", "metadata"})
    append(form, key, text_at(beat, key));
  request r;
  r.query = form;
  return naming_parameters::of(r);
}

}  // namespace

naming_read<registration> read_identity(const naming_parameters& p, const naming_dialect& says) {
  return says.worded(validate_identity(identity_in(p)));
}

naming_read<registration> read_registration(const naming_parameters& p,
                                            const naming_dialect& says) {
  return says.worded(validate_registration(instance_in(p)));
}

naming_read<naming::overlay_change> read_patch(const naming_parameters& p,
                                               const naming_dialect& says) {
  naming::overlay_change change;
  const auto weight = says.worded(parse_weight(p.text("weight")));
  if (!weight) return raft::unexpected(weight.error());
  change.weight = *weight;
  change.enabled = enabled_in(p);
  if (!p.find_json("metadata")) return change;
  auto metadata = says.worded(parse_metadata(*p.find_json("metadata")));
  if (!metadata) return raft::unexpected(std::move(metadata).error());
  change.edit = metadata_edit::replace;
  change.metadata = std::move(*metadata);
  return change;
}

naming_read<sign_of_life> read_beat(const naming_parameters& p, const naming_dialect& says) {
  if (!p.find("serviceName")) return raft::unexpected(says.missing("serviceName"));
  sign_of_life out;
  auto from = p;
  if (const auto text = p.find_json("beat")) {
    const auto beat = parse_json_as_written(naming::without_lone_surrogates(*text));
    if (!beat.is_object()) {
      return raft::unexpected(says.refused(nacos_code::parameter_validate_error,
                                           "Param 'beat' is illegal, it should be a JSON object."));
    }
    const auto parameters = parameters_of(beat, p);
    if (!parameters) return raft::unexpected(parameters.error());
    if (auto bad = check_parameters(*parameters)) return raft::unexpected(std::move(*bad));
    from = *parameters;
    out.registers = from;
  }
  auto service = read_service(from);
  if (!service) {
    return raft::unexpected(
        says.dressed(std::move(service).error(), nacos_code::service_name_error));
  }
  out.service = std::move(*service);
  out.ip = from.find("ip").value_or("");
  out.port = static_cast<std::uint16_t>(
      parse_number(from.find("port").value_or("0"), 0, UINT16_MAX).value_or(0));
  return out;
}

naming_read<batch_targets> read_targets(const naming_parameters& p, const naming_dialect& says) {
  const auto illegal = [&says](const std::string& name, const std::string& wanted) {
    return raft::unexpected(
        says.refused(nacos_code::parameter_validate_error,
                     "Param '" + name + "' is illegal, it should be " + wanted + "."));
  };
  batch_targets out;
  if (const auto kind = p.find("consistencyType")) {
    out.is_ephemeral = equal_ignoring_case(*kind, "ephemeral");
    if (!*out.is_ephemeral && !equal_ignoring_case(*kind, "persist")) {
      return illegal("consistencyType", "persist or ephemeral");
    }
  }
  const auto parsed = parse_json(p.find("instances").value_or("[]"));
  if (!parsed.is_array()) return illegal("instances", "a JSON array");
  for (const auto& each : parsed) {
    auto ip = text_at(each, "ip");
    const auto port = parse_number(text_at(each, "port"), 0, UINT16_MAX);
    if (ip.empty() || !port) return illegal("instances", "a list of objects with ip and port");
    const auto cluster = text_at(each, "clusterName");
    out.instances.push_back(
        {std::move(ip), static_cast<std::uint16_t>(*port), cluster.empty() ? "DEFAULT" : cluster});
  }
  return out;
}

}  // namespace troupe::http
