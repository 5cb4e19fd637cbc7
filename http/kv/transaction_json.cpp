#include "http/kv/transaction_json.hpp"

#include <algorithm>
#include <initializer_list>
#include <set>
#include <vector>

#include "http/wire/json_answer.hpp"
#include "http/wire/json_instances.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {

namespace {

namespace kv = processors::kv;

/// Thrown only within this file.
struct bad_transaction {
  std::string message;
  error_code code = error_code::invalid_argument;
};

bad_transaction too_many_items() {
  return {"body: has more than " + std::to_string(kv::transaction_items_max) +
          " conditions and operations"};
}

/// Stops early, because a parsed text takes twenty times its length.
nlohmann::json parse_transaction(std::string_view text) {
  using event = nlohmann::json::parse_event_t;
  constexpr std::size_t events_max = 16 * kv::transaction_items_max;
  std::size_t events = 0;
  std::vector<std::set<std::string>> names;
  const auto watch = [&](int /*depth*/, event what, nlohmann::json& value) {
    if (++events > events_max) throw too_many_items();
    if (what == event::object_start) names.emplace_back();
    if (what == event::object_end) names.pop_back();
    if (what == event::key && !names.back().insert(value.get<std::string>()).second) {
      throw bad_transaction{value.get<std::string>().substr(0, 64) + ": is repeated"};
    }
    return true;
  };
  auto parsed = nlohmann::json::parse(text, watch, false);
  if (parsed.is_discarded()) throw bad_transaction{"body: is not valid JSON"};
  return parsed;
}

/// One JSON object, and its path for errors.
class transaction_part {
 public:
  transaction_part(const nlohmann::json& object, std::string path)
      : object_(object), path_(std::move(path)) {
    if (!object.is_object()) throw bad_transaction{path_ + ": is not an object"};
  }

  void allow(std::initializer_list<std::string_view> known) const {
    for (const auto& [name, value] : object_.items()) {
      if (std::ranges::find(known, name) != known.end()) continue;
      std::string problem = "is unknown; the fields here are";
      for (const auto one : known) problem.append(" ").append(one);
      throw wrong(name.substr(0, 64), problem);
    }
  }
  [[nodiscard]] bool has(const char* name) const { return object_.contains(name); }

  [[nodiscard]] const std::string& text(const char* name) const {
    if (!field(name).is_string()) throw wrong(name, "is not a string");
    return field(name).get_ref<const std::string&>();
  }
  [[nodiscard]] bool boolean(const char* name) const {
    if (!field(name).is_boolean()) throw wrong(name, "is neither true nor false");
    return field(name).get<bool>();
  }
  [[nodiscard]] std::uint64_t number(const char* name, std::uint64_t max) const {
    const auto found = field(name).is_number_unsigned() ? field(name).get<std::uint64_t>() : 0;
    if (found >= 1 && found <= max) return found;
    throw wrong(name, max == UINT64_MAX
                          ? R"(is not a positive number; for an absent key use "exists":false)"
                          : "is not a number from 1 to " + std::to_string(max));
  }
  [[nodiscard]] std::string key() const {
    auto decoded = percent_decode(text("key"));
    if (!decoded) throw wrong("key", std::string(bad_escape));
    if (!decoded->empty() && decoded->size() <= kv::key_bytes_max) return *std::move(decoded);
    throw wrong("key", "has " + std::to_string(decoded->size()) + " bytes, not 1 to " +
                           std::to_string(kv::key_bytes_max));
  }
  [[nodiscard]] std::string value() const {
    auto decoded = base64_decode(text("value"));
    if (!decoded) throw wrong("value", "is not Base64");
    if (decoded->size() <= kv::value_bytes_max) return *std::move(decoded);
    throw wrong("value", "has more than " + std::to_string(kv::value_bytes_max) + " bytes",
                error_code::too_large);
  }
  [[nodiscard]] std::vector<transaction_part> elements(const char* name) const {
    std::vector<transaction_part> all;
    if (!has(name)) return all;
    if (!field(name).is_array()) throw wrong(name, "is not an array");
    for (const auto& one : field(name)) {
      all.emplace_back(one, name + ('[' + std::to_string(all.size()) + ']'));
    }
    return all;
  }

  [[nodiscard]] bad_transaction wrong(const std::string& name, const std::string& problem,
                                      error_code code = error_code::invalid_argument) const {
    return {path_ + '.' + name + ": " + problem, code};
  }

 private:
  [[nodiscard]] const nlohmann::json& field(const char* name) const {
    if (!has(name)) throw wrong(name, "is missing");
    return object_.at(name);
  }

  const nlohmann::json& object_;
  std::string path_;
};

kv::check read_check(const transaction_part& part) {
  if (part.has("exists")) {
    part.allow({"key", "exists"});
    return part.boolean("exists") ? kv::check::exists(part.key()) : kv::check::absent(part.key());
  }
  if (part.has("value")) {
    part.allow({"key", "value"});
    return kv::check::has_value(part.key(), part.value());
  }
  part.allow({"key", "version", "exists", "value"});
  return kv::check::has_version(part.key(), raft::log_index(part.number("version", UINT64_MAX)));
}

kv::step read_step(const transaction_part& part) {
  const auto& op = part.text("op");
  if (op == "put") {
    part.allow({"op", "key", "value", "ttl_ms"});
    auto put = kv::step::put(part.key(), part.value());
    if (part.has("ttl_ms")) put.ttl_ms = part.number("ttl_ms", kv::ttl_ms_max);
    return put;
  }
  if (op != "delete" && op != "get") throw part.wrong("op", "is not put, delete or get");
  part.allow({"op", "key"});
  return op == "get" ? kv::step::get(part.key()) : kv::step::erase(part.key());
}

}  // namespace

outcome<kv::transaction> transaction_from_json(std::string_view text) {
  try {
    const auto parsed = parse_transaction(text);
    const transaction_part body(parsed, "body");
    body.allow({"if", "then", "else"});
    kv::transaction out;
    for (const auto& part : body.elements("if")) out.conditions.push_back(read_check(part));
    for (const auto& part : body.elements("then")) out.then.push_back(read_step(part));
    for (const auto& part : body.elements("else")) out.otherwise.push_back(read_step(part));
    const auto items = out.conditions.size() + out.then.size() + out.otherwise.size();
    if (items > kv::transaction_items_max) throw too_many_items();
    return out;
  } catch (const bad_transaction& bad) {
    return raft::unexpected(error{bad.code, bad.message, {}});
  }
}

std::string json_of_result(const kv::transaction& sent, const kv::transaction_result& result) {
  const auto& steps = result.succeeded ? sent.then : sent.otherwise;
  auto results = nlohmann::ordered_json::array();
  for (std::size_t i = 0; i < steps.size(); ++i) {
    const auto& entry = result.results.at(i);
    auto& one = results.emplace_back();
    if (steps[i].kind == kv::step_kind::erase) {
      one["deleted"] = entry.exists();
      continue;
    }
    const bool is_get = steps[i].kind == kv::step_kind::get;
    if (is_get) one["found"] = entry.exists();
    if (entry.exists()) one["version"] = entry.version.value();
    if (entry.exists() && is_get) one["value"] = base64_encode(entry.value);
    if (entry.expires_ms != 0) one["expires_ms"] = entry.expires_ms;
  }
  return json_answer({{"succeeded", result.succeeded},
                      {"version", result.version.value()},
                      {"results", std::move(results)}})
      .body;
}

}  // namespace troupe::http
