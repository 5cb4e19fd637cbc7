// Implements check_value() of schema.hpp.
#include "durable/encoding/schema.hpp"
#include "durable/encoding/schema_lookup.hpp"
#include "durable/encoding/value_codec.hpp"

namespace troupe::durable {

namespace {

class value_checker {
 public:
  value_checker(const schema& active, value_reader& in) : active_(active), in_(in) {}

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
        in_.integer(at, type.kind == type_kind::signed_integer, type.bits);
        return;
      case type_kind::real:
        in_.real(at);
        return;
      case type_kind::text:
        in_.text(at);
        return;
      case type_kind::bytes:
        in_.binary(at);
        return;
      case type_kind::optional:
        count_struct(type.element.front(), at);
        if (!in_.take_nil()) check(type.element.front(), at);
        return;
      case type_kind::list:
        for (std::size_t i = 0, count = in_.array(at); i < count; ++i) {
          count_struct(type.element.front(), at);
          check(type.element.front(), at.element(i));
        }
        return;
      case type_kind::map:
        for (auto left = in_.map(at); left > 0; --left) {
          count_struct(type.element.front(), at);
          check(type.element.front(), at.field(in_.text(at.field("(key)"))));
        }
        return;
      case type_kind::structure:
        for (auto left = in_.map(at); left > 0; --left) {
          const auto name = in_.text(at.field("(name)"));
          check(settable_field(active_, type, name, at).type, at.field(name));
        }
        return;
    }
  }

 private:
  /// An empty optional counts too, because it takes the memory of its struct.
  void count_struct(const schema_type& element, const value_path& at) {
    if (element.kind == type_kind::structure && ++structs_ > value_structs_max) {
      at.fail("exceeds the limit of " + std::to_string(value_structs_max) +
              " structs in a message");
    }
  }

  const schema& active_;
  value_reader& in_;
  std::size_t structs_ = 0;
};

}  // namespace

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
