// json_object: reads the members of an object that a worker has sent, and names the one that is
// wrong. Independent of what the object means.
#pragma once

#include <cstdint>
#include <initializer_list>
#include <nlohmann/json.hpp>
#include <span>
#include <string>
#include <string_view>

#include "durable/encoding/json.hpp"

namespace troupe::durable {

/// Thrown by everything here.
struct bad_member {
  error why;
};

/// Parses untrusted text within the limits of docs/specification/worker-protocol.md#limits.
nlohmann::json parse_worker_body(std::string_view text, std::size_t bytes_max);

/// A member that is null counts as missing. It must not outlive its value, name or parent.
class json_object {
 public:
  json_object(const nlohmann::json& value, std::string_view name,
              const json_object* parent = nullptr);

  /// Rejects any other member.
  void allow(std::initializer_list<std::string_view> names) const;
  [[nodiscard]] const nlohmann::json::object_t& members() const { return *members_; }
  /// Null if it is missing.
  [[nodiscard]] const nlohmann::json* find(std::string_view name) const;

  [[nodiscard]] const std::string& text(std::string_view name) const;
  [[nodiscard]] std::uint64_t number(std::string_view name, std::uint64_t min, std::uint64_t max,
                                     std::uint64_t otherwise) const;
  [[nodiscard]] bool flag(std::string_view name) const;
  // These are empty if the member is missing.
  [[nodiscard]] std::span<const nlohmann::json> list(std::string_view name,
                                                     std::size_t size_max) const;
  [[nodiscard]] json_object object(std::string_view name) const;
  /// Encoded. A missing member counts as {} for a struct, and otherwise as null.
  [[nodiscard]] std::string value(std::string_view name, const schema& active,
                                  const schema_type& type, fidelity detail = fidelity::plain) const;

  /// `name` may be empty, for the object itself.
  [[noreturn]] void fail(std::string_view name, const std::string& problem,
                         error_code code = error_code::invalid_argument) const;

 private:
  const nlohmann::json::object_t* members_ = nullptr;
  std::string_view name_;
  const json_object* parent_;
};

}  // namespace troupe::durable
