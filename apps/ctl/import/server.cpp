#include "apps/ctl/import/server.hpp"

#include <thread>

#include "apps/ctl/import/admin_api.hpp"
#include "apps/ctl/import/inventory.hpp"
#include "apps/ctl/shown_text.hpp"
#include "codec/bounded_json.hpp"

namespace troupe::apps::importing {
namespace {

using nlohmann::json;

constexpr std::chrono::milliseconds retry_pause{100};
constexpr std::size_t reason_columns_max = 300;

bool denies(const http_answer& answer) {
  return answer.status == 401 || answer.status == 403;
}

bool is_absent(const http_answer& answer) {
  constexpr const char* no_such_service = "21008";
  return answer.status == 404 ||
         (answer.status == 400 &&
          text_at(read_json<json>(answer.body).value, "code") == no_such_service);
}

/// Transient errors: rate limits, and proxy errors while a server restarts.
bool may_pass(const http_request& request, const http_answer& answer) {
  if (answer.status < 400) return false;
  if (answer.status == 429 || failure_of(request, answer).may_pass) return true;
  return request.method == "GET" && (answer.status == 502 || answer.status == 504);
}

}  // namespace

http_answer server::exchange(http_request request) const {
  if (!token_.empty()) request.headers.emplace_back("Authorization", "Bearer " + token_);
  const auto deadline = cluster_client::clock::now() + client_.timeout();
  const auto& endpoints = client_.endpoints();
  for (auto at = current_.load();; at = (at + 1) % endpoints.size()) {
    auto answer = client_.ask(endpoints[at], request);
    if (answer && !may_pass(request, *answer)) {
      current_ = at;
      return std::move(*answer);
    }
    const auto failed = answer ? failure_of(request, *answer) : answer.error();
    const bool is_unknown = failed.exit_code == exit_outcome_unknown;
    const auto why = name() + (": " + printable(failed.message, reason_columns_max));
    // Troupe has other endpoints, and one of them responded before the import started.
    if (failed.is_untrusted && which_ == product::nacos) {
      throw stopped(exit_unreachable, why +
                                          "; check the host in --from, and pass the CA that "
                                          "signed the certificate with --from-authority");
    }
    if (cluster_client::clock::now() >= deadline) {
      throw stopped(is_unknown ? exit_outcome_unknown : exit_unreachable, why);
    }
    if (is_unknown) throw refused(why);
    std::this_thread::sleep_for(retry_pause);
  }
}

void server::refuse(const http_request& request, const http_answer& answer) const {
  if (denies(answer)) {
    throw stopped(exit_refused, which_ == product::nacos
                                    ? "Nacos denies access to " +
                                          request.target.substr(0, request.target.find('?')) +
                                          ": pass its administrator with --from-user"
                                    : "Troupe denies access: an import needs the administrator's "
                                      "token; see troupectl login");
  }
  const auto why =
      name() + (": " + printable(failure_of(request, answer).message, reason_columns_max));
  if (answer.status == 400) throw invalid(why);
  throw refused(why);
}

void server::sign_in(const std::string& user, const std::string& password) {
  auto path = root_ + "/v1/auth/login";
  auto answer = exchange(sign_in_form(path, user, password));
  if (answer.status != 200 && !denies(answer)) {
    // Nacos 3 may have disabled or removed that route.
    const auto newer_path = root_ + "/v3/auth/user/login";
    auto newer = exchange(sign_in_form(newer_path, user, password));
    if (newer.status == 200 || denies(newer)) {
      path = newer_path;
      answer = std::move(newer);
    }
  }
  const auto said = read_json<json>(answer.body).value;
  if (!said.contains("accessToken")) {
    throw stopped(exit_refused, name() + (" rejected the login of " + user) + " at " + path +
                                    " (status " + std::to_string(answer.status) +
                                    "): check --from-user and the password");
  }
  token_ = said.at("accessToken");
}

void server::detect_api() {
  const auto exists = [this](const std::string& path) {
    const auto answer = exchange({"GET", root_ + path, {}, {}});
    const auto body = read_json<json>(answer.body).value;
    return denies(answer) || (answer.status == 200 && body.is_object() && reports_success(body));
  };
  const std::string namespaces = "/v1/console/namespaces";
  has_admin_api_ = !exists(namespaces) && exists(admin_read_of(namespaces, {}).path);
}

json server::find(const std::string& path, const parameters& wanted) const {
  if (!has_admin_api_) return fetch(path, wanted);
  const auto read = admin_read_of(path, wanted);
  auto body = fetch(read.path, read.wanted);
  if (!body.is_object() || body["data"].is_null()) return nullptr;
  return read.to_v1(std::move(body["data"]));
}

json server::fetch(const std::string& path, const parameters& wanted) const {
  const http_request request{"GET", root_ + path + query_of(wanted), {}, {}};
  const auto answer = exchange(request);
  if (is_absent(answer)) return nullptr;
  if (answer.status != 200) refuse(request, answer);
  if (answer.body.empty()) return nullptr;
  auto body = read_json<json>(answer.body).value;
  if (body.is_discarded()) throw refused(name() + (" did not return JSON for " + root_) + path);
  if (!reports_success(body)) refuse(request, answer);
  return body;
}

json server::get(const std::string& path, const parameters& wanted) const {
  auto found = find(path, wanted);
  if (!found.is_null()) return found;
  throw refused(name() + (" returned no data for " + root_) +
                (has_admin_api_ ? admin_read_of(path, wanted).path : path));
}

json server::all_pages(const std::string& path, const parameters& wanted,
                       const paging& pages) const {
  auto entries = json::array();
  for (std::size_t number = 1;; ++number) {
    auto all = wanted;
    all.emplace_back("pageNo", std::to_string(number));
    all.emplace_back("pageSize", std::to_string(pages.size));
    auto page = get(path, all);
    for (auto& entry : page.at(pages.list)) {
      entry.erase("content");
      entries.push_back(std::move(entry));
    }
    if (entries.size() >= page.at(pages.total).get<std::size_t>()) return entries;
    if (page.at(pages.list).empty()) {
      throw refused(name() + (" returned fewer entries than its reported total for " + root_) +
                    path);
    }
  }
}

void server::write(const char* method, const std::string& path, const parameters& all,
                   const parameters& headers) const {
  auto request = form(method, path, all);
  request.headers.insert(request.headers.end(), headers.begin(), headers.end());
  const auto answer = exchange(request);
  if (answer.status != 200 || !reports_success(read_json<json>(answer.body).value)) {
    refuse(request, answer);
  }
}

}  // namespace troupe::apps::importing
