// nacos_requests: the conventions of the Nacos HTTP API: parameters, forms, pagination, and
// responses that report errors in their body. Independent of commands.
#pragma once

#include <functional>
#include <nlohmann/json.hpp>
#include <string>
#include <utility>
#include <vector>

#include "apps/ctl/commands.hpp"

namespace troupe::apps {

using parameters = std::vector<std::pair<std::string, std::string>>;

/// "?a=b&c=d"; empty without parameters.
std::string query_of(const parameters& all);
/// Unless `is_local`, the read is linearizable. Nacos routes otherwise prefer a stale response to
/// none, which suits Nacos clients but not an operator's script.
http_request nacos_read(std::string target, bool is_local);
/// Adds --local to a command that uses nacos_read().
void add_local_flag(CLI::App& read, bool& is_local);
/// Sends the parameters as a form body, which can be larger than a query string.
http_request form(std::string method, std::string path, const parameters& all);
http_request sign_in_form(std::string path, const std::string& user, const std::string& password);

/// Whether the body of a 200 response reports success: code 0 in a Result, 200 in a RestResult.
bool reports_success(const nlohmann::json& body);

/// The body as JSON, or as a string if it is not JSON. A body with an error "code", or a bare
/// `false`, is a failure.
raft::expected<nlohmann::json, failure> send_to_nacos(session& s, const http_request& request);

/// Calls `take` for each item of all pages, in order, until it returns false. `path` has no query.
outcome each_item(session& s, const std::string& path, const parameters& wanted, bool is_local,
                  const std::function<bool(const nlohmann::json&)>& take,
                  std::size_t page_items = 500);

}  // namespace troupe::apps
