#include "apps/ctl/nacos_requests.hpp"

#include "codec/bounded_json.hpp"
#include "http/dialect/request_guarantees.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

std::string joined_parameters(const parameters& all) {
  std::string text;
  for (const auto& [name, value] : all) {
    if (!text.empty()) text += '&';
    text.append(name).append("=").append(http::percent_encode(value));
  }
  return text;
}

}  // namespace

bool reports_success(const json& body) {
  if (body.is_boolean()) return body.get<bool>();
  if (!body.is_object() || !body.contains("code")) return true;
  const auto& code = body.at("code");
  return !code.is_number() || code == 0 || code == 200;
}

std::string query_of(const parameters& all) {
  return all.empty() ? std::string() : '?' + joined_parameters(all);
}

http_request nacos_read(std::string target, bool is_local) {
  const auto* const consistency = is_local ? "local" : "linearizable";
  return {"GET", std::move(target), {}, {{http::consistency_header, consistency}}};
}

void add_local_flag(CLI::App& read, bool& is_local) {
  read.add_flag("--local", is_local, "read the endpoint's local state, which may be stale");
}

http_request form(std::string method, std::string path, const parameters& all) {
  return {std::move(method),
          std::move(path),
          joined_parameters(all),
          {{"Content-Type", "application/x-www-form-urlencoded"}}};
}

http_request sign_in_form(std::string path, const std::string& user, const std::string& password) {
  auto request = form("POST", std::move(path), {{"username", user}, {"password", password}});
  request.is_sign_in = true;
  return request;
}

raft::expected<json, failure> send_to_nacos(session& s, const http_request& request) {
  const auto answer = s.client.send(request);
  if (!answer) return raft::unexpected<failure>(answer.error());
  auto body = read_json<json>(answer->body).value;
  if (body.is_discarded()) return json(answer->body);
  if (reports_success(body)) return body;
  if (!body.is_object()) return raft::unexpected<failure>({exit_refused, "refused"});
  return raft::unexpected<failure>(failure_of(request, {200, answer->body, {}, {}}));
}

outcome each_item(session& s, const std::string& path, const parameters& wanted, bool is_local,
                  const std::function<bool(const json&)>& take, std::size_t page_items) {
  for (std::size_t number = 1;; ++number) {
    auto all = wanted;
    all.emplace_back("pageNo", std::to_string(number));
    all.emplace_back("pageSize", std::to_string(page_items));
    const auto page = send_for_json(s, nacos_read(path + query_of(all), is_local));
    if (!page) return raft::unexpected<failure>(page.error());
    for (const auto& item : page->at("pageItems")) {
      if (!take(item)) return {};
    }
    if (number >= page->at("pagesAvailable").get<std::size_t>()) return {};
  }
}

}  // namespace troupe::apps
