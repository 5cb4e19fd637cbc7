// The console: static files, and what its pages ask about the node and the user.
#include <algorithm>
#include <nlohmann/json.hpp>

#include "http/access/account_table.hpp"
#include "http/console_files.hpp"
#include "http/metrics/process_figures.hpp"
#include "http/routes.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/long_answer.hpp"
#include "http/wire/text_forms.hpp"
#include "persistence/free_space.hpp"

namespace troupe::http {

namespace {

using json = nlohmann::ordered_json;

// ---- files -------------------------------------------------------------------------------------

response redirect(std::string to) {
  return {302, {}, {}, {{"Location", std::move(to)}}};
}

void serve_file(const exchange_ptr& call, const std::string& path) {
  const auto& files = console_files();
  const auto name = path.empty() ? std::string_view("index.html") : std::string_view(path);
  const auto file =
      std::find_if(files.begin(), files.end(), [name](const auto& f) { return f.name == name; });
  if (file == files.end()) {
    return call->respond(answer_of(404, "not_found", "the console has no file " + path));
  }
  const bool is_known = call->request().header("If-None-Match") == file->tag;
  response r{is_known ? 304U : 200U,
             is_known ? std::string() : std::string(file->content),
             std::string(file->content_type),
             {}};
  r.headers = {{"ETag", std::string(file->tag)},
               {"Cache-Control", "no-cache"},
               // Nothing from elsewhere runs here, and nobody may frame the page.
               {"Content-Security-Policy",
                "default-src 'self'; style-src 'self' 'unsafe-inline'; frame-ancestors 'none'"},
               {"X-Content-Type-Options", "nosniff"}};
  call->respond(std::move(r));
}

// ---- the node ----------------------------------------------------------------------------------

void show_room(const exchange_ptr& call, const std::string& data_directory) {
  json out = json::object();
  out["memory_bytes"] = resident_bytes();
  const auto disk = data_directory.empty() ? persistence::free_space{}
                                           : persistence::free_space_at(data_directory);
  const bool is_known = disk.all_bytes != persistence::free_space{}.all_bytes;
  out["disk_free_bytes"] = is_known ? json(disk.free_bytes) : json(nullptr);
  out["disk_bytes"] = is_known ? json(disk.all_bytes) : json(nullptr);
  call->respond(json_answer(out));
}

// ---- users -------------------------------------------------------------------------------------

/// Who asks, and what he may do. Nobody has to say who he is while authentication is off.
void show_user(const exchange_ptr& call, const account_table& accounts) {
  const auto& user = call->user();
  json permissions = json::array();
  for (const auto& p : accounts.permissions_of(user)) {
    permissions.push_back({{"role", p.role}, {"resource", p.resource}, {"action", p.action}});
  }
  json out = json::object();
  out["user"] = user.empty() ? json(nullptr) : json(user);
  out["administrator"] = user.empty() || accounts.is_administrator(user);
  out["permissions"] = std::move(permissions);
  call->respond(json_answer(out));
}

}  // namespace

void add_console_routes(router& routes, const std::shared_ptr<const account_table>& accounts,
                        const std::string& data_directory) {
  for (const auto* from : {"/", "/console"}) {
    routes.add("GET", from, [](const exchange_ptr& call, const std::string&) {
      call->respond(redirect("/console/"));
    });
  }
  routes.add("GET", "/console/{path...}", serve_file);
  routes.add("GET", "/admin/v1/me", [accounts](const exchange_ptr& call, const std::string&) {
    post_aside(call, [accounts, call] { show_user(call, *accounts); });
  });
  // A disk that hangs holds up whoever asks how full it is.
  routes.add("GET", "/admin/v1/node/room",
             [data_directory](const exchange_ptr& call, const std::string&) {
               post_aside(call, [data_directory, call] { show_room(call, data_directory); });
             });
}

}  // namespace troupe::http
