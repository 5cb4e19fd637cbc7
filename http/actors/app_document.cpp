#include "http/actors/app_document.hpp"

#include <algorithm>
#include <cctype>
#include <string>
#include <string_view>

#include "durable/encoding/openapi.hpp"
#include "durable/host/worker_host.hpp"
#include "http/actors/token_issuing.hpp"

namespace troupe::http {

namespace {

/// What precedes /actors in the client's URL: a prefix that a proxy removed, then the context path.
or_refusal<std::string> base_path_of(const request& r) {
  // A chain of proxies sends a list.
  std::string removed(r.header("X-Forwarded-Prefix").value_or(""));
  std::erase(removed, ' ');
  std::ranges::replace(removed, ',', '/');
  const bool is_path = std::ranges::all_of(removed, [](char c) {
    return std::isalnum(static_cast<unsigned char>(c)) != 0 ||
           std::string_view("/-._~%").find(c) != std::string_view::npos;
  });
  if (!is_path) return malformed_part("X-Forwarded-Prefix: is not a path, such as /api");
  auto path = std::string("/").append(removed).append("/").append(r.base).append("/");
  // Two slashes at the start would name a host.
  const auto repeats = [](char a, char b) { return a == '/' && b == '/'; };
  path.erase(std::unique(path.begin(), path.end(), repeats), path.end());
  path.pop_back();
  return path;
}

}  // namespace

void serve_openapi_document(const exchange_ptr& call, const app_ptr& app) {
  const auto given = parameters_of_read(call->request());
  if (!given) return call->respond(given.error());
  const auto base_path = base_path_of(call->request());
  if (!base_path) return call->respond(base_path.error());
  const durable::openapi_options options{*base_path, given->form.wide,
                                         app->definition().has_workers};
  const auto active = app->active_schema(0);
  const auto respond = [call, active, options](std::string registration) {
    post_aside(call, [call, active, options, registration = std::move(registration)] {
      auto described = options;
      if (const auto parsed = durable::parse_registration(active->app, registration)) {
        described.json_schemas = parsed->json_schemas;
      }
      call->respond(json_text_response(
          with_token_operation(durable::openapi_document(*active, described), active->app)));
    });
  };
  const auto workers = app->workers();
  if (!workers) return respond({});
  post_aside(call, [workers, active, respond] { workers->fetch(*active, respond); });
}

}  // namespace troupe::http
