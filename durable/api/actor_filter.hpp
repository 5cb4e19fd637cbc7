// actor_filter: which actors troupe::actors_of finds. Independent of the actor type.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

#include "durable/encoding/value_codec.hpp"

namespace troupe::durable {

/// An indexed field, by its stored name, and the value that it must have.
struct field_equals {
  template <class T>
  field_equals(std::string name, const T& wanted) : field(std::move(name)) {
    if constexpr (std::is_convertible_v<const T&, std::string_view>) {
      value = encode_value(std::string(wanted));
    } else if constexpr (std::is_same_v<T, std::nullopt_t>) {
      value = encoded_nothing;
    } else {
      type = &type_of<T>();
      value = encode_value(wanted);
    }
  }

  std::string field;
  std::string value;                ///< encoded
  const type_info* type = nullptr;  ///< null for a string or std::nullopt
};

struct actor_filter {
  std::string prefix{};                       ///< of the keys
  std::vector<field_equals> where{};          ///< all must hold; at most four
  bool states = false;                        ///< whether the page has the actors' fields
  std::string from{};                         ///< the `next` of the previous page
  std::uint32_t limit = 100;                  ///< 1 to 1,000
  std::chrono::milliseconds timeout{10'000};  ///< including retries
};

}  // namespace troupe::durable
