#include <iostream>

#include "apps/ctl/commands.hpp"
#include "codec/bounded_json.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {

outcome report(const session& s, const nlohmann::json& as_json, const std::string& as_text) {
  if (s.output == output_format::json) {
    std::cout << as_json << '\n';
  } else {
    std::cout << as_text << '\n';
  }
  return {};
}

outcome no_password() {
  return raft::unexpected<failure>(
      {exit_usage, "no password: set TROUPE_PASSWORD, or pass it on the first line of stdin"});
}

raft::expected<nlohmann::json, failure> send_for_json(session& s, const http_request& request) {
  const auto answer = s.client.send(request);
  if (!answer) return raft::unexpected<failure>(answer.error());
  auto body = read_json<nlohmann::json>(answer->body).value;
  if (body.is_discarded()) {
    return raft::unexpected<failure>(
        {exit_refused, "the response to " + request.target +
                           " is not JSON or is nested too deeply; is this a Troupe node?"});
  }
  return body;
}

nlohmann::json ask_for_json(const session& s, const std::string& endpoint,
                            const std::string& target) {
  const auto answer = s.client.ask(endpoint, {"GET", target, {}, {}});
  if (!answer) return nullptr;
  const auto body = read_json<nlohmann::json>(answer->body).value;
  return body.is_discarded() ? nlohmann::json(nullptr) : body;
}

raft::expected<nlohmann::json, failure> best_view(session& s, const std::string& target) {
  auto first = send_for_json(s, {"GET", target, {}, {}});
  if (first ? first->at("role") == "leader" : first.error().code != "no_replica") return first;
  for (const auto& endpoint : s.client.endpoints()) {
    const auto view = ask_for_json(s, endpoint, target);
    if (!view.contains("role")) continue;
    if (view.at("role") == "leader") return view;
    if (!first) first = view;
  }
  return first;
}

std::string group_target(const std::string& group) {
  return "/admin/v1/groups/" + http::percent_encode(group);
}

std::string cell(const nlohmann::json& value) {
  if (value.is_null()) return "-";
  if (value.is_boolean()) return value.get<bool>() ? "yes" : "no";
  return value.is_string() ? value.get<std::string>() : value.dump();
}

}  // namespace troupe::apps
