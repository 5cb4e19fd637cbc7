#include "nacos/operations/server_status.hpp"

#include <string>

#include "http/dialect/nacos_texts.hpp"
#include "http/dialect/naming_parameters.hpp"
#include "http/wire/error_answer.hpp"
#include "nacos/state/persistent_instances.hpp"
#include "processors/configuration.hpp"

namespace troupe::http {

namespace {

bool begins_with(std::string_view text, std::string_view part) {
  return text.substr(0, part.size()) == part;
}

bool is_about_services(const request& r) {
  return begins_with(r.path, "/nacos/v1/ns/") || begins_with(r.path, "/nacos/v2/ns/") ||
         begins_with(r.path, "/nacos/v3/client/ns/") || begins_with(r.path, "/nacos/v3/admin/ns/");
}

bool is_about_configurations(const request& r) {
  return begins_with(r.path, "/nacos/v1/cs/") || begins_with(r.path, "/nacos/v2/cs/") ||
         begins_with(r.path, "/nacos/v3/client/cs/") || begins_with(r.path, "/nacos/v3/admin/cs/");
}

/// The switch that closes the server must be within reach, to open it again.
bool is_switch(const request& r) {
  return r.path.ends_with("/ns/operator/switches") || r.path.ends_with("/ns/ops/switches");
}

}  // namespace

std::optional<response> closed_by(const processors::naming::switches& s, bool is_loaded,
                                  const request& r) {
  if (!is_about_services(r) || is_switch(r)) return std::nullopt;
  if (!s.limited_urls.empty()) {
    const auto uri = std::string(r.path) + (r.query.empty() ? "" : '?' + std::string(r.query));
    for (const auto& [begin, code] : s.limited_urls) {
      if (begins_with(uri, begin)) return response{code, {}, {}, {}};
    }
  }
  const auto status = !s.overridden_server_status.empty() ? s.overridden_server_status
                      : is_loaded                         ? "UP"
                                                          : "STARTING";
  const bool reads = r.method == "GET" || r.method == "HEAD";
  const bool is_open =
      status == "UP" || (status == "READ_ONLY" && reads) || (status == "WRITE_ONLY" && !reads);
  if (is_open) return std::nullopt;
  return plain_text(503, "server is " + status + std::string(not_up_mark));
}

std::string_view group_shown_by(const request& r) {
  if (is_about_services(r)) return processors::persistent_instances::group_name;
  if (is_about_configurations(r)) return processors::configuration::group_name;
  return {};
}

response gone_elsewhere(std::string_view group) {
  return answer_of({error_code::no_leader,
                    "this node is no member of group '" + std::string(group) + "': ask another one",
                    {}});
}

std::optional<response> closed_to(const request& r, const naming_services& naming,
                                  const std::function<bool(const std::string&)>& takes_part_in) {
  const auto group = group_shown_by(r);
  if (group.empty()) return std::nullopt;
  if (takes_part_in && !takes_part_in(std::string(group))) return gone_elsewhere(group);
  return closed_by(*naming.switches->now(), naming.catalogue->is_loaded(), r);
}

}  // namespace troupe::http
