#include "http/actors/batch_lines.hpp"

#include <algorithm>
#include <array>
#include <bitset>
#include <nlohmann/json.hpp>
#include <utility>

#include "codec/bounded_json.hpp"
#include "http/actors/app_request.hpp"
#include "http/actors/call_lane.hpp"

namespace troupe::http {

namespace {

struct line_member {
  std::string_view name;
  call_line::member call_line::* field;
  bool is_string;
};

constexpr std::array<line_member, 13> line_members{{
    {"path", &call_line::path, true},
    {"message", &call_line::message, false},
    {"timeout_ms", &call_line::timeout_ms, false},
    {"lane", &call_line::lane, true},
    {"sequence", &call_line::sequence, false},
    {"positions", &call_line::positions, false},
    {"tenant", &call_line::tenant, true},
    {"prefer", &call_line::prefer, true},
    {"idempotency_key", &call_line::idempotency_key, true},
    {"traceparent", &call_line::traceparent, true},
    {"watch", &call_line::watch, true},
    {"cursor", &call_line::cursor, true},
    {"wait_ms", &call_line::wait_ms, false},
}};

/// A response header, and the text before its value in a result. No value needs escaping.
constexpr std::array<std::pair<std::string_view, std::string_view>, 5> result_members{{
    {"Troupe-Cursor", R"(,"cursor":")"},
    {position_header, R"(,"position":)"},
    {forwarded_header, R"(,"forwarded":)"},
    {"Preference-Applied", R"(,"applied":")"},
    {"Server-Timing", R"(,"timing":")"},
}};

/// Finds where JSON values end, without building them. A message is thus parsed only once, by the
/// same code as a request's body.
class line_scanner {
 public:
  explicit line_scanner(std::string_view line) : line_(line) {}

  bool take(char wanted) {
    skip_blanks();
    if (at_ == line_.size() || line_[at_] != wanted) return false;
    ++at_;
    return true;
  }

  bool has_ended() {
    skip_blanks();
    return at_ == line_.size();
  }

  /// Empty if there is none, or if the line ends inside it.
  std::string_view value() {
    skip_blanks();
    const auto start = at_;
    for (std::size_t depth = 0; at_ < line_.size(); ++at_) {
      const char c = line_[at_];
      const bool closes = c == '}' || c == ']';
      if (depth == 0 && (closes || c == ',' || c == ':' || is_blank(c))) {
        return line_.substr(start, at_ - start);
      }
      if (c == '"') at_ = json_string_end(line_, at_);
      if (c == '{' || c == '[') ++depth;
      if (closes) --depth;
    }
    at_ = line_.size();
    return {};
  }

 private:
  static bool is_blank(char c) { return c == ' ' || c == '\t' || c == '\r'; }

  void skip_blanks() {
    while (at_ < line_.size() && is_blank(line_[at_])) ++at_;
  }

  std::string_view line_;
  std::size_t at_ = 0;
};

call_line::member string_content(std::string_view text, call_line& owner) {
  if (text.size() < 2 || text.front() != '"' || text.back() != '"') return std::nullopt;
  const auto inside = text.substr(1, text.size() - 2);
  const auto is_special = [](char c) { return c == '\\' || c == '"'; };
  if (std::ranges::none_of(inside, is_special)) return inside;
  const auto parsed = nlohmann::json::parse(text, nullptr, false);
  if (!parsed.is_string()) return std::nullopt;
  return owner.unescaped.emplace_front(parsed.get<std::string>());
}

}  // namespace

or_refusal<call_line> parse_call_line(std::string_view line) {
  constexpr std::size_t shown_name_bytes_max = 64;
  const auto malformed = [] { return malformed_part("call: is not one JSON object on one line"); };
  call_line call;
  std::bitset<line_members.size()> seen;
  line_scanner in(line);
  if (!in.take('{')) return malformed();
  do {
    const auto name = string_content(in.value(), call);
    const auto value = name && in.take(':') ? in.value() : std::string_view();
    if (!name || value.empty()) return malformed();
    const auto wrong = [&](const char* problem) {
      return malformed_part(std::string(name->substr(0, shown_name_bytes_max)) + problem);
    };
    const auto* const known = std::ranges::find(line_members, *name, &line_member::name);
    if (known == line_members.end()) return wrong(": is not a member of a call");
    const auto number = static_cast<std::size_t>(known - line_members.begin());
    if (seen[number]) return wrong(": is given twice");
    seen[number] = true;
    if (value == "null") continue;
    call.*known->field = known->is_string ? string_content(value, call) : value;
    if (!(call.*known->field)) return wrong(": is not a string");
  } while (in.take(','));
  if (!in.take('}') || !in.has_ended()) return malformed();
  if (!call.path) return malformed_part("path: is missing");
  if (call.watch && call.watch != "poll" && call.watch != "stream") {
    return malformed_part("watch: is neither poll nor stream");
  }
  if (call.watch && (call.message || call.idempotency_key || call.lane)) {
    return malformed_part("watch: cannot go with a message, an idempotency key or a lane");
  }
  if (call.cursor && !call.watch) return malformed_part("cursor: is only for a watch");
  if (call.wait_ms && call.watch != "poll") return malformed_part("wait_ms: is only for a poll");
  return call;
}

void append_result_line(std::string& out, std::size_t index, const response& result) {
  out.append(R"({"index":)").append(std::to_string(index));
  out.append(R"(,"status":)").append(std::to_string(result.status));
  for (const auto& [name, value] : result.headers) {
    for (const auto& [header, before] : result_members) {
      if (name != header) continue;
      out.append(before).append(value).append(before.back() == '"' ? 1 : 0, '"');
    }
  }
  if (!result.body.empty()) out.append(R"(,"body":)").append(result.body);
  out.append("}\n");
}

}  // namespace troupe::http
