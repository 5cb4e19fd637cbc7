#include "http/unread_input.hpp"

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "http/unsupported_guarantees.hpp"
#include "http/wire/error_answer.hpp"
#include "http/wire/json_body.hpp"

namespace troupe::http {
namespace {

constexpr std::string_view administration_root = "/admin/v1/";

enum class body_form : std::uint8_t { members, fields, bytes };

struct input_rule {
  std::string_view method;
  std::string_view path;  ///< below administration_root; '*' stands for one segment
  /// Of the body, between spaces. With body_form::fields, the query may have them too, and "*"
  /// accepts all.
  std::string_view names;
  body_form form = body_form::members;
  std::string_view parameters{};  ///< likewise, of the query
};

/// The first match counts. A route that is not listed reads nothing.
constexpr input_rule input_rules[] = {
    {"POST", "groups/*/members", " changes transition "},
    {"POST", "members/check", " changes transition "},
    {"POST", "groups/*/transfer", " to "},
    {"POST", "groups/*/pin", " version "},
    {"POST", "groups/*/skip", " index term "},
    {"POST", "groups/*/keep", " node "},
    {"POST", "groups/*/set-aside", " index term force "},
    {"POST", "groups/*/move", " from to voters "},
    // A client may send back all that GET has shown, which the plan stands for.
    {"POST", "groups/*/rescue", " plan node quorum last_index last_term reached lost copy "},
    {"POST", "rescue/pause", " lost "},
    {"POST", "rescue/*", " lost adopt recreate "},
    {"POST", "placement/enable", " replicas repair_after_ms "},
    {"PUT", "kinds/*/placement", " replicas zones one_per_zone "},
    {"PUT", "nodes/*", " address "},
    {"POST", "nodes/*/replace", " address "},
    {"POST", "restore", " backup groups replace optional level reshard apps ", body_form::members,
     " allows_failures "},
    {"POST", "views", " groups wait_ms "},
    {"POST", "contents", " groups "},
    {"POST", "survivors", " plans "},
    {"POST", "tokens", " user name ", body_form::fields},
    {"DELETE", "tokens", " user name ", body_form::fields},
    // A script for Nacos may send its `group` with every request. Users belong to none.
    {"POST", "import/user", " username hash role ", body_form::fields, " group "},
    // These take all the fields of a Nacos publication.
    {"POST", "import/config", "*", body_form::fields},
    {"DELETE", "import/config", "*", body_form::fields},
    {"POST", "groups/*/command", {}, body_form::bytes},
    {"PUT", "restore/backup", {}, body_form::bytes, " offset "},
    {"POST", "erasure", {}, body_form::fields, " phase wait_ms "},
    {"POST", "kv/forget-events", {}, body_form::fields, " before "},
    {"POST", "apps/*/resharding", {}, body_form::fields, " shards "},
    {"POST", "apps/*/start", {}, body_form::fields},
    {"POST", "apps/*/reset-time", {}, body_form::fields},
    {"POST", "apps/*/views", {}, body_form::fields},
    // The other operations of an app check their parameters themselves.
    {"POST", "apps/*/*", {}, body_form::fields, "*"},
};

/// With these, other routes select what they act on. An unknown parameter is ignored unless it is
/// one of them or a name in input_rules, because clients add their own, such as one that defeats a
/// cache.
constexpr std::string_view selector_names =
    " all app group id key kind name reason shard timer type ";

/// Any route accepts these as the fields of a form.
constexpr std::string_view credential_names = " accessToken Authorization username password ";

bool matches_path(std::string_view pattern, std::string_view path) {
  const auto star = pattern.find('*');
  if (star == std::string_view::npos) return path == pattern;
  if (!path.starts_with(pattern.substr(0, star))) return false;
  return matches_path(pattern.substr(star + 1),
                      path.substr(std::min(path.find('/', star), path.size())));
}

input_rule input_rule_of(const request& r) {
  const auto path = r.path.substr(administration_root.size());
  const auto* const found = std::ranges::find_if(input_rules, [&](const input_rule& rule) {
    return rule.method == r.method && matches_path(rule.path, path);
  });
  return found != std::end(input_rules) ? *found : input_rule{{}, {}, {}, body_form::fields};
}

bool is_among(std::string_view names, const std::string& name) {
  return name.find(' ') == std::string::npos &&
         names.find(' ' + name + ' ') != std::string_view::npos;
}

response unread(const std::string& name, std::string_view names) {
  constexpr std::size_t shown_bytes_max = 64;
  return invalid_argument(
      "body: this route does not read \"" + name.substr(0, shown_bytes_max) + "\"" +
      (names.empty() ? ", or any other member"
                     : ", but only:" + std::string(names.substr(0, names.size() - 1))));
}

std::optional<response> reject_unread_parameters(std::string_view query, const input_rule& rule) {
  parameters given;
  if (!given.add_form(query)) return invalid_argument("query: " + std::string(bad_escape));
  const auto fields = rule.form == body_form::fields ? rule.names : std::string_view();
  if (rule.parameters == "*" || fields == "*") return std::nullopt;
  for (const auto& one : given.all()) {
    const auto& name = one.first;
    const auto is_listed = [&name](const input_rule& other) {
      return is_among(other.names, name) || is_among(other.parameters, name);
    };
    if (is_among(rule.parameters, name) || is_among(fields, name) ||
        is_among(credential_names, name)) {
      continue;
    }
    if (is_among(rule.names, name)) {
      return invalid_argument(name + ": must be a member of the JSON body");
    }
    if (is_among(selector_names, name) || std::ranges::any_of(input_rules, is_listed)) {
      return invalid_argument(name + ": is not a parameter of this request");
    }
  }
  return std::nullopt;
}

/// Finds the first member of an object that is not among `names`, or is repeated. Builds no tree.
class member_check : public nlohmann::json::json_sax_t {
 public:
  explicit member_check(std::string_view names) : names_(names) {}

  std::optional<response> rejection;

  bool key(string_t& name) override {
    if (depth_ != 1) return true;
    if (!is_among(names_, name)) {
      rejection = unread(name, names_);
    } else if (!seen_.insert(name).second) {
      rejection = invalid_argument("body: has \"" + name + "\" twice");
    }
    return !rejection;
  }
  bool start_object(std::size_t /*size*/) override { return ++depth_ > 0; }
  bool end_object() override { return depth_-- > 0; }
  bool start_array(std::size_t /*size*/) override { return depth_ > 0; }
  bool end_array() override { return true; }
  bool null() override { return true; }
  bool boolean(bool /*value*/) override { return depth_ > 0; }
  bool number_integer(number_integer_t /*value*/) override { return depth_ > 0; }
  bool number_unsigned(number_unsigned_t /*value*/) override { return depth_ > 0; }
  bool number_float(number_float_t /*value*/, const string_t& /*text*/) override {
    return depth_ > 0;
  }
  bool string(string_t& /*value*/) override { return depth_ > 0; }
  bool binary(binary_t& /*value*/) override { return false; }
  bool parse_error(std::size_t /*at*/, const std::string& /*token*/,
                   const nlohmann::json::exception& /*why*/) override {
    return false;
  }

 private:
  std::string_view names_;
  std::set<std::string> seen_;
  std::size_t depth_ = 0;
};

std::optional<response> reject_unread_fields(const exchange& call, std::string_view names) {
  auto in_body = call.request();
  in_body.query = {};
  const auto fields = read_form(in_body);
  if (!fields || fields->all().empty()) {
    return invalid_argument(names.empty() ? "body: must be empty" : "body: must be a form");
  }
  for (const auto& [name, value] : fields->all()) {
    const bool is_read = names == "*" || is_among(names, name) || is_among(credential_names, name);
    if (!is_read) return unread(name, names);
  }
  const auto all = call.form();
  return all ? reject_contradiction(*all) : std::nullopt;
}

}  // namespace

bool is_administrative_change(const request& r) {
  return r.method != "GET" && r.method != "HEAD" && r.path.starts_with(administration_root);
}

std::optional<response> reject_unread_input(const exchange& call) {
  const auto body = call.request().body;
  const auto rule = input_rule_of(call.request());
  if (auto rejected = reject_unread_parameters(call.request().query, rule)) return rejected;
  if (rule.form == body_form::bytes ||
      body.find_first_not_of(" \t\r\n") == std::string_view::npos) {
    return std::nullopt;
  }
  // A route that reads JSON rejects any other body itself.
  const bool reads_json = rule.form == body_form::members;
  member_check members(reads_json ? rule.names : std::string_view());
  const bool is_json = nlohmann::json::sax_parse(body, &members);
  if (members.rejection || is_json || reads_json) return std::move(members.rejection);
  return reject_unread_fields(call, rule.names);
}

}  // namespace troupe::http
