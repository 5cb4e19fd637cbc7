#include "durable/workers/json_object.hpp"

#include <algorithm>

#include "codec/bounded_json.hpp"
#include "durable/encoding/value_reader.hpp"
#include "durable/encoding/worker_json.hpp"

namespace troupe::durable {
namespace {

constexpr int body_depth_max = 48;
/// A parsed value takes up to 100 bytes, however short its text is.
constexpr std::size_t body_values_max = std::size_t{1} << 20U;

/// May count an empty array or object twice.
std::size_t values_in(std::string_view text) {
  std::size_t count = 0;
  for (std::size_t at = 0; at < text.size(); ++at) {
    const char c = text[at];
    if (c == ',' || c == '[' || c == '{') ++count;
    if (c == '"') at = json_string_end(text, at);
  }
  return count;
}

[[noreturn]] void reject_body(error_code code, const std::string& problem) {
  throw bad_member{{code, "body: " + problem, {}}};
}

const nlohmann::json& no_members() {
  static const auto empty = nlohmann::json::object();
  return empty;
}

}  // namespace

nlohmann::json parse_worker_body(std::string_view text, std::size_t bytes_max) {
  if (text.size() > bytes_max) {
    reject_body(error_code::too_large, "has more than " + std::to_string(bytes_max) + " bytes");
  }
  if (text.size() > body_values_max && values_in(text) > body_values_max) {
    reject_body(error_code::too_large,
                "has more than " + std::to_string(body_values_max) + " values");
  }
  if (json_nests_deeper(text, body_depth_max)) {
    reject_body(error_code::invalid_argument,
                "is nested more than " + std::to_string(body_depth_max) + " levels deep");
  }
  try {
    return nlohmann::json::parse(text);
  } catch (const nlohmann::json::parse_error& e) {
    reject_body(error_code::invalid_argument,
                "is not valid JSON at byte " + std::to_string(e.byte));
  } catch (const nlohmann::json::out_of_range&) {
    reject_body(error_code::invalid_argument, "contains a number that is too large");
  }
}

json_object::json_object(const nlohmann::json& value, std::string_view name,
                         const json_object* parent)
    : members_(value.get_ptr<const nlohmann::json::object_t*>()), name_(name), parent_(parent) {
  if (members_ == nullptr) fail({}, "must be an object");
}

void json_object::fail(std::string_view name, const std::string& problem, error_code code) const {
  auto path = printable(name);
  for (const auto* at = this; at != nullptr; at = at->parent_) {
    if (!at->name_.empty()) path.insert(0, printable(at->name_) + (path.empty() ? "" : "."));
  }
  throw bad_member{{code, (path.empty() ? "body" : path) + ": " + problem, {}}};
}

void json_object::allow(std::initializer_list<std::string_view> names) const {
  for (const auto& member : *members_) {
    if (std::ranges::find(names, member.first) != names.end()) continue;
    std::string known;
    for (const auto name : names) known.append(known.empty() ? "" : ", ").append(name);
    fail(member.first, "is unknown; the members are: " + known);
  }
}

const nlohmann::json* json_object::find(std::string_view name) const {
  const auto found = members_->find(name);
  return found == members_->end() || found->second.is_null() ? nullptr : &found->second;
}

const std::string& json_object::text(std::string_view name) const {
  const auto* const found = find(name);
  if (found == nullptr || !found->is_string()) fail(name, "must be a string");
  return found->get_ref<const std::string&>();
}

std::uint64_t json_object::number(std::string_view name, std::uint64_t min, std::uint64_t max,
                                  std::uint64_t otherwise) const {
  const auto* const found = find(name);
  if (found == nullptr) return otherwise;
  const auto* const given = found->get_ptr<const nlohmann::json::number_unsigned_t*>();
  if (given == nullptr || *given < min || *given > max) {
    fail(name, "must be an integer from " + std::to_string(min) + " to " + std::to_string(max));
  }
  return *given;
}

bool json_object::flag(std::string_view name) const {
  const auto* const found = find(name);
  if (found != nullptr && !found->is_boolean()) fail(name, "must be true or false");
  return found != nullptr && found->get<bool>();
}

std::span<const nlohmann::json> json_object::list(std::string_view name,
                                                  std::size_t size_max) const {
  const auto* const found = find(name);
  if (found == nullptr) return {};
  if (!found->is_array() || found->size() > size_max) {
    fail(name, "must be an array of at most " + std::to_string(size_max) + " elements");
  }
  return found->get_ref<const nlohmann::json::array_t&>();
}

json_object json_object::object(std::string_view name) const {
  const auto* const found = find(name);
  return {found == nullptr ? no_members() : *found, name, this};
}

std::string json_object::value(std::string_view name, const schema& active, const schema_type& type,
                               fidelity detail) const {
  static const nlohmann::json null;
  const auto found = members_->find(name);
  const auto& missing = type.kind == type_kind::structure ? no_members() : null;
  auto bytes =
      value_from_worker(active, type, found == members_->end() ? missing : found->second, detail);
  if (!bytes) fail(name, bytes.error().message, bytes.error().code);
  return *std::move(bytes);
}

}  // namespace troupe::durable
