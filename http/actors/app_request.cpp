#include "http/actors/app_request.hpp"

#include <algorithm>
#include <array>
#include <boost/beast/core/string.hpp>
#include <set>

#include "actors/links/memory_budget.hpp"
#include "http/wire/paced_response.hpp"

namespace troupe::http {

response not_a_worker_app(const durable::hosted_app& app) {
  return answer_of({troupe::error_code::refused,
                    "app " + app.definition().name +
                        " has no workers; the nodes' programs and its pin decide its version",
                    {}});
}

or_refusal<query_string> read_only_these(const request& r, const parameter_names& known) {
  constexpr std::array<std::string_view, 5> of_any_route{"timeout_ms", "accessToken",
                                                         "Authorization", "username", "password"};
  auto query = read_query(r, propose_options{}.timeout);
  if (!query) return query;
  std::set<std::string_view> seen;
  for (const auto& [name, value] : query->values.all()) {
    if (std::ranges::count(of_any_route, name) != 0) continue;
    if (name == tenant_parameter && r.path.starts_with("/admin/v1/apps/")) continue;
    if (std::ranges::count(known, name) == 0) {
      return malformed_part(name + ": is not a parameter of this request");
    }
    if (value.empty()) return malformed_part(name + ": is empty");
    if (!seen.insert(name).second) return malformed_part(name + ": is given twice");
  }
  if (!r.body.empty() && r.body != "{}") {
    return malformed_part("body: must be empty; send the parameters in the query");
  }
  return query;
}

or_refusal<std::uint64_t> read_number(const query_string& query, const char* name,
                                      std::uint64_t min, std::uint64_t max,
                                      std::uint64_t otherwise) {
  const auto text = query.values.find(name);
  if (!text) return otherwise;
  if (const auto number = parse_number(*text, min, max)) return *number;
  return malformed_part(std::string(name) + ": is not a number from " + std::to_string(min) +
                        " to " + std::to_string(max));
}

or_refusal<std::uint32_t> read_page_limit(const query_string& query) {
  const auto limit = read_number(query, "limit", 1, durable::page_items_max, 100);
  if (!limit) return raft::unexpected(limit.error());
  return static_cast<std::uint32_t>(*limit);
}

/// RFC 7240: a list of case-insensitive tokens, which may have values and parameters.
std::optional<std::string_view> preference_in(const request& r, std::string_view preference) {
  const auto is = [](std::string_view a, std::string_view b) {
    return boost::beast::iequals({a.data(), a.size()}, {b.data(), b.size()});
  };
  for (auto [name, rest] : r.headers) {
    if (!is(name, "Prefer")) continue;
    const auto skip = [&rest](std::string_view any_of) {
      rest.remove_prefix(std::min(rest.size(), rest.find_first_not_of(any_of)));
    };
    while (!rest.empty()) {
      skip(" \t,");
      if (is(rest.substr(0, rest.find_first_of(" \t,;=")), preference)) {
        rest.remove_prefix(preference.size());
        skip(" \t=\"");
        return rest.substr(0, rest.find_first_of(" \t,;\""));
      }
      rest.remove_prefix(std::min(rest.size(), rest.find(',')));
    }
  }
  return std::nullopt;
}

bool prefers(const request& r, std::string_view preference) {
  return preference_in(r, preference).has_value();
}

or_refusal<durable::json_form> read_json_form(const request& r, const query_string& query) {
  const auto wanted = query.values.find("int64").value_or("number");
  const auto detail =
      prefers(r, "exact-json") ? durable::fidelity::exact : durable::fidelity::plain;
  if (wanted != "number" && wanted != "string") {
    return malformed_part(R"(int64: is neither "number" nor "string")");
  }
  durable::json_form form(
      wanted == "number" ? durable::int64_form::number : durable::int64_form::string, detail);
  form.explains_run = prefers(r, "explain-run");
  return form;
}

or_refusal<read_parameters> parameters_of_read(const request& r) {
  auto query = read_query(r, query_options{}.timeout);
  if (!query) return raft::unexpected(query.error());
  const auto options = read_options(*query);
  if (!options) return raft::unexpected(options.error());
  const auto form = read_json_form(r, *query);
  if (!form) return raft::unexpected(form.error());
  return read_parameters{*std::move(query), *options, *form};
}

std::chrono::milliseconds schema_timeout(const request& r) {
  const auto usual = query_options{}.timeout;
  const auto query = read_query(r, usual);
  return query ? query->timeout : usual;  // the route reports the error
}

std::shared_ptr<const durable::schema> output_schema(const app_ptr& app, std::uint32_t shard) {
  if (app->definition().has_workers || app->knows_schema(shard)) return app->active_schema(shard);
  return {app, &app->definition().schema};
}

raft::expected<std::string, error> json_of_value(const durable::schema& active,
                                                 const durable::schema_type& type,
                                                 std::string_view bytes, std::size_t bytes_max,
                                                 durable::json_form form) {
  auto text = durable::value_to_json(active, type, bytes, bytes_max, form);
  if (!text && text.error().code != error_code::too_large) {
    throw std::runtime_error("cannot convert a value to JSON: " + text.error().message);
  }
  return text;
}

void append_json_member(std::string& object, std::string_view name, std::string_view value) {
  object.pop_back();
  object.append(",\"").append(name).append("\":").append(value).append("}");
}

std::string with_json_member(const nlohmann::ordered_json& object, std::string_view name,
                             std::string_view value) {
  auto text = json_answer(object).body;
  append_json_member(text, name, value);
  return text;
}

std::string json_array_of(const std::vector<std::string>& elements) {
  std::string text = "[";
  for (const auto& element : elements) text.append(text.size() > 1 ? "," : "").append(element);
  text += ']';
  return text;
}

response json_text_response(std::string body) {
  return {200, std::move(body), std::string(json_type), {}};
}

response unsent_after_write(std::string_view why) {
  return answer_of({error_code::outcome_unknown,
                    "the command was applied, but its response cannot be sent: " +
                        std::string(why) + "; repeat it only with the same Idempotency-Key",
                    {}});
}

void respond_within_budget(const exchange_ptr& call, response out, bool has_written) {
  const bool is_large = out.body.size() > actors::memory_budget::small_bytes_max;
  auto* const paced = is_large ? dynamic_cast<paced_response*>(call.get()) : nullptr;
  if (paced == nullptr) return call->respond(std::move(out));
  call->post([call, paced, has_written, out = std::move(out)]() mutable {
    if (paced->reserve(out.body.size())) return call->respond(std::move(out));
    const std::string why = "the client memory budget is exhausted";
    call->respond(has_written ? unsent_after_write(why)
                              : answer_of({error_code::overloaded, why + "; try again", {}}));
  });
}

}  // namespace troupe::http
