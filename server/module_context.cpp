// What modules register: checked here, installed by module_host.
#include <algorithm>
#include <array>
#include <stdexcept>

#include "http/wire/error_answer.hpp"
#include "server/module_host.hpp"

namespace troupe {
namespace {

void require_setup(const module_context::internals& context, const std::string& function) {
  if (context.is_set_up) throw std::logic_error(function + "() must be called during setup()");
}

void note_failure(module_context::internals& context, error failure) {
  if (context.failure.code == error_code::ok) context.failure = std::move(failure);
}

void reject_registration(module_context::internals& context, std::string message) {
  note_failure(context, {error_code::refused, std::move(message), {}});
}

/// Empty if the route is valid.
std::string_view route_problem(std::string_view method, std::string_view pattern) {
  constexpr std::array<std::string_view, 6> methods{"GET",   "PUT",    "POST",
                                                    "PATCH", "DELETE", "OPTIONS"};
  constexpr std::array<std::string_view, 8> reserved{"",       "actors", "admin",   "console",
                                                     "health", "kv",     "metrics", "nacos"};
  if (std::ranges::count(methods, method) == 0) {
    return "the method must be GET, PUT, POST, PATCH, DELETE or OPTIONS";
  }
  if (!pattern.starts_with('/')) return "the pattern must start with '/'";
  const auto first = pattern.substr(1, pattern.find('/', 1) - 1);
  if (std::ranges::count(reserved, first) > 0) return "the path is reserved for the server";
  if (first.find('{') != std::string_view::npos) return "the first segment must be fixed";
  const auto pairs = std::ranges::count(pattern, '{');
  if (pairs > 1 || std::ranges::count(pattern, '}') != pairs ||
      pattern.find('}') < pattern.find('{')) {
    return "a pattern may have one pair of braces";
  }
  return {};
}

/// "GET /a/{}" for "/a/{id}": the name in braces does not distinguish routes.
std::string route_key(const std::string& method, std::string pattern) {
  if (const auto open = pattern.find('{'); open != std::string::npos) {
    const auto close = pattern.find('}');
    const auto end =
        std::string_view(pattern).substr(0, close).ends_with("...") ? close - 3 : close;
    pattern.erase(open + 1, end - open - 1);
  }
  return method + ' ' + pattern;
}

http::access_class class_of(route_access access) {
  if (access == route_access::everyone) return http::access_class::open;
  return access == route_access::signed_in_users ? http::access_class::signed_in
                                                 : http::access_class::administrator;
}

void add_metric(module_context::internals& context, module_context::internals::metric metric) {
  const std::string_view name = metric.name;
  const auto is_word = [](char c) {
    return c == '_' || (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9');
  };
  std::string_view problem;
  if (name.empty() || (name[0] >= '0' && name[0] <= '9') || !std::ranges::all_of(name, is_word)) {
    problem = "use letters, digits and '_', and do not start with a digit";
  } else if (name.starts_with("troupe_") || name.starts_with("nacos_") ||
             name.starts_with("process_")) {
    problem = "the prefix is reserved for the server";
  } else if (metric.help.find_first_of("\n\\") != std::string::npos) {
    problem = "the help text must not contain a line break or a backslash";
  } else if (!context.taken.insert(metric.name).second) {
    problem = "it exists already";
  }
  if (problem.empty()) {
    context.metrics.push_back(std::move(metric));
  } else {
    reject_registration(context, "metric '" + metric.name + "': " + std::string(problem));
  }
}

}  // namespace

node& module_context::node() const {
  return *inside_.server.running;
}

group module_context::group(const std::string& name) const {
  return node().group(name);
}

void module_context::add(std::shared_ptr<processor> p, std::optional<text_form> form) {
  require_setup(inside_, "add");
  if (form) inside_.server.http.forms.emplace(p->group(), std::move(*form));
  note_failure(inside_, node().add(std::move(p)));
}

void module_context::route(std::string method, std::string pattern,
                           std::function<void(const http_call&)> handler, route_access access) {
  require_setup(inside_, "route");
  auto problem = route_problem(method, pattern);
  if (problem.empty() && !inside_.taken.insert(route_key(method, pattern)).second) {
    problem = "it exists already";
  }
  if (!problem.empty()) {
    reject_registration(inside_, "route " + method + ' ' + pattern + ": " + std::string(problem));
    return;
  }
  auto handle = [handler = std::make_shared<const decltype(handler)>(std::move(handler)),
                 who = inside_.server.http.access.who](const http::exchange_ptr& call,
                                                       std::string captured) {
    auto query = std::make_shared<http::parameters>();
    if (!query->add_form(call->request().query)) {
      return call->respond(
          http::invalid_argument("query: '%' must be followed by two hexadecimal digits"));
    }
    const http_call request(call, std::move(query), std::move(captured), who);
    if (call->user().empty() || who->accounts().are_groups_current(call->user())) {
      return (*handler)(request);
    }
    // may() cannot wait, and would deny a permission for a group that is new or does not exist.
    who->when_current([call, handler, request](bool is_read) {
      if (!is_read) {
        return request.respond(error{error_code::no_leader, http::accounts_not_current().text, {}});
      }
      auto later = request;
      later.has_fresh_accounts_ = true;
      call->post([handler, later] { (*handler)(later); });
    });
  };
  inside_.routes.push_back(
      {std::move(method), std::move(pattern), std::move(handle), class_of(access)});
}

void module_context::readiness(std::function<std::string()> check) {
  require_setup(inside_, "readiness");
  inside_.checks.push_back(std::move(check));
}

void module_context::gauge(std::string name, std::string help, std::function<double()> read) {
  require_setup(inside_, "gauge");
  add_metric(inside_, {std::move(name), std::move(help), false, std::move(read)});
}

void module_context::counter(std::string name, std::string help, std::function<double()> read) {
  require_setup(inside_, "counter");
  add_metric(inside_, {std::move(name), std::move(help), true, std::move(read)});
}

void module_context::console_page(std::string title, std::string path) {
  require_setup(inside_, "console_page");
  // Browsers take //host and /\host for another site.
  if (!path.starts_with('/') || path.starts_with("//") ||
      path.find_first_of("\\\t\r\n") != std::string::npos) {
    reject_registration(inside_, "console page '" + title + "': give a path on this server");
    return;
  }
  inside_.extension.pages.push_back({std::move(title), std::move(path)});
}

std::optional<std::string_view> http_call::parameter(std::string_view name) const {
  return query_->find(name);
}

std::optional<std::string_view> http_call::header(std::string_view name) const {
  return exchange_->request().header(name);
}

std::string_view http_call::body() const {
  return exchange_->request().body;
}

const std::string& http_call::user() const {
  return exchange_->user();
}

bool http_call::may(std::string_view resource, std::string_view action) const {
  if (!who_->settings().enabled || who_->is_server(exchange_->request())) return true;
  const auto& accounts = who_->accounts();
  if (user().empty() || !accounts.permits_written(user(), resource, action, has_fresh_accounts_)) {
    return false;
  }
  // Last, because the accounts may have caught up since, and the name may now be another user's.
  const auto& with = exchange_->signed_in();
  return !with || with->why_ended(accounts, who_->now_ms()).empty();
}

void http_call::respond(unsigned status, std::string body, std::string content_type) const {
  exchange_->respond({status, std::move(body), std::move(content_type), {}});
}

void http_call::respond(const error& failure) const {
  exchange_->respond(http::answer_of(failure));
}

}  // namespace troupe
