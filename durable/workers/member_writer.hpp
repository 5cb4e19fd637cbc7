// member_writer: writes the JSON of a response to a worker, without building a tree first.
// Independent of what the members mean.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>

#include "durable/encoding/worker_json.hpp"
#include "durable/workers/json_object.hpp"

namespace troupe::durable {

/// Appends the members of one object, after its first.
class member_writer {
 public:
  member_writer(std::string& out, const schema& active, fidelity detail)
      : out_(out), active_(active), detail_(detail) {}

  void json(std::string_view name, std::string_view text) {
    out_.append(",\"").append(name).append("\":").append(text);
  }
  void number(std::string_view name, std::uint64_t value) { json(name, std::to_string(value)); }
  void text(std::string_view name, std::string_view value) {
    json(name, {});
    append_text(out_, value);
  }
  void pair(std::string_view name, std::string_view first, std::string_view first_value,
            std::string_view second, std::string_view second_value) {
    json(name, "{\"");
    append_text(out_.append(first).append("\":"), first_value);
    text(second, second_value);
    out_ += '}';
  }
  void value(std::string_view name, const schema_type& type, std::string_view bytes,
             retired_fields shown = retired_fields::none) {
    const auto converted = value_for_worker(active_, type, bytes, detail_, shown);
    if (!converted) {
      throw bad_member{
          {converted.error().code, std::string(name) + ": " + converted.error().message, {}}};
    }
    json(name, *converted);
  }

 private:
  std::string& out_;
  const schema& active_;
  fidelity detail_;
};

}  // namespace troupe::durable
