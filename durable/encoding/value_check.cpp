// Implements check_value() of schema.hpp and check_default() of schema_lookup.hpp.
#include <algorithm>

#include "durable/encoding/schema.hpp"
#include "durable/encoding/schema_lookup.hpp"
#include "durable/encoding/value_codec.hpp"

namespace troupe::durable {

namespace {

class value_checker {
 public:
  /// `default_structs` is null for a client's value. For a default, it receives the structs in it.
  value_checker(const schema& active, value_reader& in,
                std::vector<std::string_view>* default_structs = nullptr)
      : active_(active), in_(in), default_structs_(default_structs) {}

  void check(const schema_type& type, const value_path& at) {
    if (type.kind >= type_kind::list) at.check_depth(value_depth_max);
    switch (type.kind) {
      case type_kind::nothing:
        in_.nil(at);
        return;
      case type_kind::boolean:
        in_.boolean(at);
        return;
      case type_kind::signed_integer:
      case type_kind::unsigned_integer:
        check_integer(type, at);
        return;
      case type_kind::real:
        if (const auto value = in_.real(at); type.bits != 0) static_cast<void>(at.to_float(value));
        return;
      case type_kind::text:
        in_.text(at);
        return;
      case type_kind::bytes:
        in_.binary(at);
        return;
      case type_kind::optional:
        count_memory(type.element.front(), at);
        if (!in_.take_nil()) check(type.element.front(), at);
        return;
      case type_kind::list:
      case type_kind::set:
        return check_elements(type, at);
      case type_kind::map:
        for (auto left = in_.map(at); left > 0; --left) check_pair(type, at);
        return;
      case type_kind::structure:
        return check_struct(type, at);
      case type_kind::variant: {
        const auto position = in_.alternative(at, type.names);
        return check(type.element[position],
                     at.field(type.names.at(static_cast<std::int64_t>(position))));
      }
    }
  }

 private:
  wide_integer check_integer(const schema_type& type, const value_path& at) {
    const auto value = in_.integer(at, type.kind == type_kind::signed_integer, type.bits);
    if (!type.names.empty() && default_structs_ == nullptr &&
        !type.names.contains(static_cast<std::int64_t>(value.bits))) {
      at.fail_name(type.names);
    }
    return value;
  }

  void check_elements(const schema_type& type, const value_path& at) {
    const auto count = in_.array(at);
    at.check_length(count, type.length);
    for (std::size_t i = 0; i < count; ++i) {
      count_memory(type.element.front(), at);
      check(type.element.front(), at.element(i));
    }
  }

  void check_pair(const schema_type& type, const value_path& at) {
    const auto& element = type.element.front();
    count_memory(element, at);
    if (type.key.empty()) return check(element, at.field(in_.text(at.field("(key)"))));
    check(element, at.field(check_integer(type.key.front(), at.field("(key)")).text()));
  }

  void check_struct(const schema_type& type, const value_path& at) {
    if (default_structs_ != nullptr) default_structs_->push_back(type.name);
    for (auto left = in_.map(at); left > 0; --left) {
      const auto name = in_.text(at.field("(name)"));
      check(field_of(type, name, at).type, at.field(name));
    }
  }

  [[nodiscard]] const schema_field& field_of(const schema_type& type, std::string_view name,
                                             const value_path& at) const {
    if (default_structs_ != nullptr) {
      const auto& fields = active_.structs.at(type.name);
      if (const auto found = fields.find(name); found != fields.end()) return found->second;
    }
    return settable_field(active_, type, name, at);
  }

  /// Counts an element of a container. An empty optional takes the memory of its value, and a
  /// variant that of its largest alternative.
  void count_memory(const schema_type& element, const value_path& at) {
    if (element.kind < type_kind::list || default_structs_ != nullptr) return;
    const auto is_struct = [](const schema_type& t) { return t.kind == type_kind::structure; };
    const bool has_struct = element.kind == type_kind::variant
                                ? std::ranges::any_of(element.element, is_struct)
                                : is_struct(element);
    if (has_struct && ++structs_ > value_structs_max) {
      at.fail("exceeds the limit of " + std::to_string(value_structs_max) +
              " structs in a message");
    }
    // Small messages do not pay for the search.
    constexpr std::size_t unmeasured_max = 16;
    if (++elements_ <= unmeasured_max) return;
    array_elements_ += array_elements_in(element, 0);
    if (array_elements_ > value_array_elements_max) {
      at.fail("exceeds the limit of " + std::to_string(value_array_elements_max) +
              " elements of arrays in a message");
    }
  }

  /// How many elements of arrays every value of this type holds; at most one above the limit.
  std::size_t array_elements_in(const schema_type& type, int depth) {
    const bool is_inline = type.length != 0 || type.kind == type_kind::optional ||
                           type.kind == type_kind::variant || type.kind == type_kind::structure;
    if (!is_inline || depth > 2 * value_depth_max) return 0;
    std::size_t count = 0;
    if (type.kind == type_kind::structure) {
      const auto [known, is_new] = array_elements_by_struct_.try_emplace(type.name, 0);
      if (!is_new) return known->second;
      for (const auto& field : active_.structs.at(type.name)) {
        count += array_elements_in(field.second.type, depth + 1);
      }
      return known->second = std::min(count, value_array_elements_max + 1);
    }
    for (const auto& one : type.element) count = std::max(count, array_elements_in(one, depth + 1));
    if (type.length != 0) count = type.length * std::max<std::size_t>(count, 1);
    return std::min(count, value_array_elements_max + 1);
  }

  const schema& active_;
  value_reader& in_;
  std::vector<std::string_view>* default_structs_;
  std::size_t structs_ = 0;
  std::size_t elements_ = 0;
  std::size_t array_elements_ = 0;
  std::map<std::string_view, std::size_t> array_elements_by_struct_;
};

}  // namespace

std::vector<std::string_view> check_default(const schema& active, const schema_field& field) {
  std::vector<std::string_view> structs;
  value_reader in(field.default_value.view());
  value_checker(active, in, &structs).check(field.type, {});
  in.finish();
  return structs;
}

error check_value(const schema& active, const schema_type& type, std::string_view bytes) {
  if (bytes.size() > value_bytes_max) return check_value_size("the message", bytes.size());
  try {
    value_reader in(bytes);
    value_checker(active, in).check(type, {});
    in.finish();
    return {};
  } catch (const bad_value& bad) {
    return {error_code::invalid_argument, bad.message, {}};
  }
}

}  // namespace troupe::durable
