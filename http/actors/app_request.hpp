// app_request: the steps that all routes of apps share: parameters, shard replies, and values as
// JSON. Independent of any one route.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stdexcept>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "durable/encoding/json.hpp"
#include "durable/host/hosted_app.hpp"
#include "http/query_string.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/long_answer.hpp"

namespace troupe::http {

using app_ptr = std::shared_ptr<durable::hosted_app>;

/// Longer JSON is read and written on a worker thread.
inline constexpr std::size_t inline_json_bytes_max = 64U << 10U;

/// A response header with the value `true`: this node leads none of the app's shards, so the sender
/// would save a round trip at another.
inline constexpr std::string_view forwarded_header = "Troupe-Forwarded";

/// Every route below /admin/v1/apps takes it; see tenant_choice.hpp.
inline constexpr std::string_view tenant_parameter = "tenant";

response not_a_worker_app(const durable::hosted_app& app);

using parameter_names = std::vector<std::string_view>;
/// For a route that must not ignore anything: rejects unknown, empty and repeated parameters, and a
/// body.
or_refusal<query_string> read_only_these(const request& r, const parameter_names& known);

/// The parameter `name`, or `otherwise` if it is absent.
or_refusal<std::uint64_t> read_number(const query_string& query, const char* name,
                                      std::uint64_t min, std::uint64_t max,
                                      std::uint64_t otherwise);

/// Reads `limit`, whose default is 100.
or_refusal<std::uint32_t> read_page_limit(const query_string& query);

/// The value of this token in the header Prefer, which may be empty; nullopt without the token.
std::optional<std::string_view> preference_in(const request& r, std::string_view preference);
/// Whether the header Prefer has this token.
bool prefers(const request& r, std::string_view preference);

/// Reads `int64`, whose default is `number`, and the preference exact-json.
or_refusal<durable::json_form> read_json_form(const request& r, const query_string& query);

/// The parameters of a read, with `timeout_ms`, `consistency` and `int64` parsed.
struct read_parameters {
  query_string query;
  query_options options;
  durable::json_form form;
};
or_refusal<read_parameters> parameters_of_read(const request& r);
/// How long the request may wait for hosted_app::fetch_schema().
std::chrono::milliseconds schema_timeout(const request& r);

/// For values that a shard returns long after its schema was looked up. If this node cannot see
/// that schema change, it is the program's own, which can read every value of the app.
std::shared_ptr<const durable::schema> output_schema(const app_ptr& app, std::uint32_t shard);

/// Throws if the shard's bytes do not have this type; the request then ends with status 500.
/// Error: too_large.
raft::expected<std::string, error> json_of_value(
    const durable::schema& active, const durable::schema_type& type, std::string_view bytes,
    std::size_t bytes_max = durable::json_output_bytes_max, durable::json_form form = {});

/// Add a member whose value is JSON text already. `object` has at least one member.
void append_json_member(std::string& object, std::string_view name, std::string_view value);
std::string with_json_member(const nlohmann::ordered_json& object, std::string_view name,
                             std::string_view value);
std::string json_array_of(const std::vector<std::string>& elements);
response json_text_response(std::string body);

/// "the command was applied, but its response cannot be sent: `why`", with outcome_unknown. Not
/// `overloaded`, which would mean that it was not applied.
response unsent_after_write(std::string_view why);

/// For a POST, whose large response would otherwise be sent even beyond the client memory budget.
/// Responds with `overloaded` instead, or with unsent_after_write(). From any thread.
void respond_within_budget(const exchange_ptr& call, response out, bool has_written);

/// Throws like json_of_value().
template <class Reply>
Reply reply_in(const troupe::response& received) {
  auto reply = durable::decode_reply<Reply>(received.data.view());
  if (!reply) throw std::runtime_error(reply.error().message);
  return *std::move(reply);
}

/// Completes a query: responds with its error, or with what `render` makes of the Reply. Not for
/// commands, because a full worker queue responds with `overloaded`, which means "not applied".
template <class Reply, class Render>
completion respond_to_read(const exchange_ptr& call, Render render,
                           std::size_t inline_bytes_max = inline_json_bytes_max) {
  return [call, render = std::move(render), inline_bytes_max](const result& r) {
    if (!r) return call->respond(answer_of(r.error()));
    const auto work = [call, render, r] { call->respond(render(reply_in<Reply>(*r))); };
    r->data.view().size() > inline_bytes_max ? post_aside(call, work) : call->post(work);
  };
}

}  // namespace troupe::http
