#include "http/unsupported_guarantees.hpp"

#include <algorithm>
#include <cctype>
#include <map>
#include <string>

#include "http/wire/error_answer.hpp"
#include "http/wire/request_subject.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {

namespace {

/// Sets of routes.
enum route_set : unsigned {
  no_route = 0,
  key_read = 1U << 0U,
  key_put = 1U << 1U,
  key_delete = 1U << 2U,
  key_list = 1U << 3U,  ///< and watches
  key_transaction = 1U << 4U,
  actor_call = 1U << 5U,
  other_read = 1U << 6U,
  other_write = 1U << 7U,
  resharding_start = 1U << 8U,
  /// Of an administrative change, the parts that it does not read.
  unread_part = 1U << 9U,
  group_creation = 1U << 10U,
  actor_control = 1U << 11U,  ///< an operator's command for actors or runs

  single_key = key_read | key_put | key_delete,
  key_writes = key_put | key_delete | key_transaction,
  key_routes = single_key | key_list | key_transaction,
  keyed_writes = key_writes | actor_call | group_creation | actor_control,
  all_writes = keyed_writes | other_write | resharding_start,
  all_routes = key_routes | all_writes | other_read,
};

struct guarantee {
  /// One header, or parameters between spaces. These match in any case, and with any '_' and '-'.
  std::string_view names;
  unsigned asked_on;  ///< elsewhere the name is harmless
  std::string_view advice;
  unsigned implemented_on = no_route;
  std::string_view spelling{};  ///< of a parameter that is implemented
  bool is_switch = false;       ///< the value "false" asks for nothing
};

constexpr std::string_view condition_advice =
    "PUT and DELETE /kv/v1/{key} take the header If-Match: \"VERSION\", and PUT takes "
    "If-None-Match: *; POST /kv/v1 takes conditions in \"if\"";
constexpr std::string_view ttl_advice =
    "PUT /kv/v1/{key} takes the parameter ttl_ms, and a put in POST /kv/v1 the field \"ttl_ms\"";
constexpr std::string_view retry_advice =
    "writes to /kv/v1, calls and controls of actors and runs, and creations of groups take the "
    "header Idempotency-Key";
constexpr std::string_view watch_advice =
    "to wait for changes, use GET /kv/v1?watch=true with key or prefix, and cursor";
constexpr std::string_view prefix_advice =
    "GET /kv/v1?prefix= lists keys, and POST /kv/v1 deletes several at once";

constexpr guarantee parameter_guarantees[] = {
    {" cas casmd5 prevexist previndex prevvalue modifyindex modrevision expectedversion "
     "expectedterm ifversion ifmatch ifnonematch ifabsent ifexists ifnotexists nx xx onlyif ",
     all_writes, condition_advice},
    {" version etag ", key_writes, condition_advice},
    {" rev revision ", key_routes, "only the current version is stored; see If-Match"},
    {" ttl ttlms ttls ttlsec ttlseconds ex px exat pxat expire expires expiresms expiresin "
     "expiresat expireat expiry expiration expirationttl lease ",
     all_writes, ttl_advice, key_put, "ttl_ms"},
    {" keepttl refresh ", key_writes, "put the key again, with ttl_ms", no_route, {}, true},
    {" acquire release ", key_writes,
     "take a lock with PUT, ttl_ms and If-None-Match: *, and release it with DELETE and If-Match"},
    {" idempotencykey ", all_writes, retry_advice},
    {" dryrun validateonly ", all_writes, "this request would take effect", resharding_start,
     "dry_run", true},
    {" watch ", key_routes, watch_advice, key_list, "watch", true},
    {" cursor waitms ", key_read, watch_advice},
    {" wait waitindex index ", key_read | key_list, watch_advice, no_route, {}, true},
    {" recurse recursive rangeend ", key_routes, prefix_advice, no_route, {}, true},
    {" prefix ", key_routes, prefix_advice, key_list, "prefix", true},
    {" if unless condition conditions ", unread_part, "this request would take effect in any case"},
    {" app group id kind name type key prefix shard tenant timer phase ", unread_part,
     "this request would not be limited to that"},
};

constexpr guarantee header_guarantees[] = {
    {"If-Match", all_routes, condition_advice, single_key},
    {"If-None-Match", all_writes, condition_advice, single_key | group_creation},
    {"If-Unmodified-Since", all_routes, condition_advice},
    {"If", all_routes, condition_advice},
    {"Idempotency-Key", all_writes, retry_advice, keyed_writes},
    {"X-Idempotency-Key", all_writes, retry_advice},
    {"TTL", all_writes, ttl_advice},
    {"X-TTL", all_writes, ttl_advice},
    {"Troupe-Expires-Ms", all_writes, ttl_advice},
    {"Content-Range", all_writes, "send the whole body in one request"},
};

unsigned route_of(const request& r) {
  const bool is_read = changes_nothing(r);
  if (r.path.starts_with("/kv/v1/")) {
    if (is_read) return key_read;
    return r.method == "PUT" ? key_put : key_delete;
  }
  if (r.path == "/kv/v1") return is_read ? key_list : key_transaction;
  if (r.path.starts_with("/actors/")) return is_read ? other_read : actor_call;
  if (r.method == "POST" && r.path.starts_with("/admin/v1/apps/")) {
    if (r.path.ends_with("/resharding")) return resharding_start;
    for (const auto* end : {"-actor", "-runs", "/cancel-timer"}) {
      if (r.path.ends_with(end)) return actor_control;
    }
  }
  constexpr std::string_view groups = "/admin/v1/groups/";
  if (r.method == "PUT" && r.path.starts_with(groups) && r.path.rfind('/') < groups.size()) {
    return group_creation;
  }
  if (r.path.starts_with("/admin/")) return is_read ? other_read : other_write;
  return no_route;
}

/// In lower case and between spaces, without separators.
std::string as_listed(std::string_view name) {
  std::string listed = " ";
  for (const char c : name) {
    if (c == '_' || c == '-' || c == '+' || c == ' ') continue;
    listed += static_cast<char>(std::tolower(static_cast<unsigned char>(c)));
  }
  return listed += ' ';
}

response unsupported(std::string_view name, const guarantee& asked) {
  return invalid_argument(std::string(name) + ": this route does not implement it; " +
                          std::string(asked.advice));
}

/// No listed parameter is longer, even if every byte is percent-encoded.
constexpr std::size_t guarantee_name_bytes_max = 64;

/// Null if the name asks for nothing on these routes.
const guarantee* find_guarantee(std::string_view name, unsigned routes) {
  if (name.size() > guarantee_name_bytes_max) return nullptr;
  const auto listed = as_listed(name);
  const auto* const found = std::ranges::find_if(parameter_guarantees, [&](const guarantee& one) {
    return (one.asked_on & routes) != 0 && one.names.find(listed) != std::string_view::npos;
  });
  return found == std::end(parameter_guarantees) ? nullptr : found;
}

/// `earlier` has the values of the guarantees that the query has asked for so far.
std::optional<response> check_parameter(std::string_view field, unsigned route,
                                        std::map<std::string, std::string_view>& earlier) {
  const auto end = std::min(field.find('='), field.size());
  if (end > guarantee_name_bytes_max) return std::nullopt;
  const auto name = percent_decode(field.substr(0, end)).value_or("");
  const auto* const asked = find_guarantee(name, route);
  if (asked == nullptr) return std::nullopt;
  const auto value = field.substr(end);
  const bool is_implemented = (asked->implemented_on & route) != 0 && name == asked->spelling;
  const bool is_off = asked->is_switch && equal_ignoring_case(value, "=false");
  if (!is_implemented && !is_off) return unsupported(name, *asked);
  if ((route & all_writes) == 0 || earlier.try_emplace(name, value).first->second == value) {
    return std::nullopt;
  }
  return invalid_argument(name + ": is given twice, with different values");
}

std::optional<response> check_header(std::string_view name, unsigned route) {
  for (const auto& asked : header_guarantees) {
    const bool is_lacking = (asked.asked_on & ~asked.implemented_on & route) != 0;
    if (is_lacking && equal_ignoring_case(name, asked.names)) return unsupported(name, asked);
  }
  return std::nullopt;
}

}  // namespace

std::optional<response> reject_unread_condition(const request& r, std::string_view name,
                                                bool is_false) {
  const auto* const asked = find_guarantee(name, route_of(r) | unread_part);
  if (asked == nullptr || (asked->is_switch && is_false)) return std::nullopt;
  return unsupported(name, *asked);
}

std::optional<response> reject_unsupported_guarantee(const request& r) {
  const auto route = route_of(r);
  if (route == no_route) return std::nullopt;
  std::map<std::string, std::string_view> asked;
  for (auto rest = r.query; !rest.empty();) {
    const auto field = rest.substr(0, rest.find('&'));
    if (auto rejected = check_parameter(field, route, asked)) return rejected;
    rest.remove_prefix(std::min(rest.size(), field.size() + 1));
  }
  for (const auto& [name, value] : r.headers) {
    if (auto rejected = check_header(name, route)) return rejected;
  }
  return std::nullopt;
}

}  // namespace troupe::http
