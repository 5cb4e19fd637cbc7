#include "http/unread_input.hpp"

#include <algorithm>
#include <map>
#include <set>
#include <string>
#include <utility>

#include "http/unsupported_guarantees.hpp"
#include "http/wire/error_answer.hpp"
#include "http/wire/json_body.hpp"
#include "http/wire/text_forms.hpp"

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
    {"POST", "members", " changes transition ", body_form::members, " group resume "},
    {"POST", "members/check", " changes transition "},
    {"POST", "groups/*/transfer", " to "},
    {"POST", "groups/*/pin", " version "},
    {"POST", "groups/*/skip", " index term force "},
    {"POST", "groups/*/keep", " node "},
    {"POST", "groups/*/set-aside", " index term force "},
    {"POST", "groups/*/move", " from to voters "},
    // A client may send back all that GET has shown, which the plan stands for.
    {"POST", "groups/*/rescue", " plan node quorum last_index last_term reached lost copy "},
    {"POST", "rescue", " plan adopt recreate timeout_ms "},
    {"POST", "placement/enable", " replicas repair_after_ms "},
    {"PUT", "kinds/*/placement", " replicas zones one_per_zone "},
    {"PUT", "nodes/*", " address "},
    {"POST", "nodes/*/replace", " address "},
    {"POST", "restore", " backup groups replace optional level reshard apps accounts ",
     body_form::members, " allows_failures "},
    {"POST", "backup", " groups timeout_ms needs_majority earlier head saved "},
    {"POST", "contents", " groups "},
    {"POST", "tokens", " user name ", body_form::fields},
    {"DELETE", "tokens", " user name ", body_form::fields},
    // A script for Nacos may send its `group` and `tenant` with every request. Users have neither.
    {"POST", "import/user", " username hash role ", body_form::fields, " group tenant "},
    {"POST", "import/marks", " marks ", body_form::fields, " group tenant "},
    // These take all the fields of a Nacos publication.
    {"POST", "import/config", "*", body_form::fields},
    {"DELETE", "import/config", "*", body_form::fields},
    {"POST", "groups/*/command", {}, body_form::bytes, " session "},
    {"POST", "groups/*/query", {}, body_form::bytes},
    {"PUT", "restore/backup", {}, body_form::bytes, " offset "},
    {"POST", "erasure", {}, body_form::fields, " phase wait_ms "},
    {"POST", "kv/forget-events", {}, body_form::fields, " before "},
    {"POST", "apps/*/resharding", {}, body_form::fields, " shards dry_run "},
    {"POST", "apps/*/start", {}, body_form::fields, " tenant "},
    {"POST", "apps/*/reset-time", {}, body_form::fields, " tenant "},
    // The other operations of an app check their parameters themselves.
    {"POST", "apps/*/*", {}, body_form::fields, "*"},
};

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

/// `is_read` says whether the route reads a name from these.
std::optional<response> check_fields(const request& r, const parameters& given,
                                     const auto& is_read) {
  std::map<std::string_view, std::string_view> first;
  for (const auto& [name, value] : given.all()) {
    if (!is_read(name)) {
      auto rejected = reject_unread_condition(r, name, equal_ignoring_case(value, "false"));
      if (rejected) return rejected;
    } else if (first.try_emplace(name, value).first->second != value) {
      return invalid_argument(name + ": is given twice, with different values");
    }
  }
  return std::nullopt;
}

/// The route would ignore it there, and use its default instead.
std::optional<response> reject_misplaced_member(const parameters& query, const input_rule& rule) {
  for (const auto& one : query.all()) {
    if (rule.form == body_form::members && is_among(rule.names, one.first)) {
      return invalid_argument(one.first + ": must be a member of the JSON body");
    }
  }
  return std::nullopt;
}

/// Finds the first member of an object that is an unread condition, or is among `names` and
/// repeated. Builds no tree.
class member_check : public nlohmann::json::json_sax_t {
 public:
  member_check(const request& r, std::string_view names) : request_(r), names_(names) {}

  std::optional<response> rejection;

  bool key(string_t& name) override {
    if (depth_ != 1) return true;
    if (!is_among(names_, name)) {
      unread_ = name;
    } else if (!seen_.insert(name).second) {
      rejection = invalid_argument("body: has \"" + name + "\" twice");
    }
    return !rejection;
  }
  bool start_object(std::size_t /*size*/) override { return take_value() && ++depth_ > 0; }
  bool end_object() override { return depth_-- > 0; }
  bool start_array(std::size_t /*size*/) override { return take_value(); }
  bool end_array() override { return true; }
  bool null() override { return take_value(); }
  bool boolean(bool value) override { return take_value(!value); }
  bool number_integer(number_integer_t /*value*/) override { return take_value(); }
  bool number_unsigned(number_unsigned_t /*value*/) override { return take_value(); }
  bool number_float(number_float_t /*value*/, const string_t& /*text*/) override {
    return take_value();
  }
  bool string(string_t& /*value*/) override { return take_value(); }
  bool binary(binary_t& /*value*/) override { return false; }
  bool parse_error(std::size_t /*at*/, const std::string& /*token*/,
                   const nlohmann::json::exception& /*why*/) override {
    return false;
  }

 private:
  bool take_value(bool is_false = false) {
    if (!unread_.empty()) {
      rejection = reject_unread_condition(request_, std::exchange(unread_, {}), is_false);
    }
    return !rejection;
  }

  const request& request_;
  std::string_view names_;
  std::set<std::string> seen_;
  std::string unread_;  ///< the member whose value is next
  std::size_t depth_ = 0;
};

}  // namespace

bool is_administrative_change(const request& r) {
  return r.method != "GET" && r.method != "HEAD" && r.path.starts_with(administration_root);
}

std::optional<response> reject_unread_input(const exchange& call) {
  const auto& r = call.request();
  const auto rule = input_rule_of(r);
  // A route that reads JSON rejects any other body itself.
  const bool reads_json = rule.form == body_form::members;
  const auto is_field = [&](const std::string& name) {
    return rule.form == body_form::fields && (rule.names == "*" || is_among(rule.names, name));
  };
  const auto is_parameter = [&](const std::string& name) {
    return is_field(name) || rule.parameters == "*" || is_among(rule.parameters, name);
  };
  parameters query;
  if (!query.add_form(r.query)) return invalid_argument("query: " + std::string(bad_escape));
  if (auto rejected = reject_misplaced_member(query, rule)) return rejected;
  if (auto rejected = check_fields(r, query, is_parameter)) return rejected;
  if (rule.form == body_form::bytes || r.body.empty()) return std::nullopt;

  member_check members(r, reads_json ? rule.names : std::string_view());
  const bool is_json = nlohmann::json::sax_parse(r.body, &members);
  if (members.rejection || is_json || reads_json) return std::move(members.rejection);
  auto in_body = r;
  in_body.query = {};
  const auto fields = read_form(in_body);
  if (auto rejected = fields ? check_fields(r, *fields, is_field) : std::nullopt) return rejected;
  const auto all = call.form();
  return all ? check_fields(r, *all, is_parameter) : std::nullopt;
}

}  // namespace troupe::http
