// type_of: derives the type_info of a C++ type, and rejects unsupported types at compile time.
// Independent of actors and of any encoding library.
#pragma once

#include <array>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>
#include <vector>

#include "durable/encoding/compile_warning.hpp"
#include "durable/encoding/member_access.hpp"
#include "durable/encoding/supported_types.hpp"
#include "durable/encoding/type_info.hpp"
#include "durable/encoding/unlisted_members.hpp"
#include "raft/bytes.hpp"

namespace troupe::durable {

/// TROUPE_ENUM defines `value->*enum_names_tag()`. As a member, where it would never be found, an
/// operator with two parameters does not compile.
struct enum_names_tag {};
template <class T>
concept has_enum_names = requires(T value) {
  value->*enum_names_tag();
};

/// `items` is the text of the macro's arguments.
template <class Enum, std::size_t Count>
value_names name_values(std::string_view items, const std::array<Enum, Count>& values) {
  static_assert(integer_key<Enum>, "troupe: give an enum with names an integer type, not bool");
  static_assert(Count <= enum_names_max, "troupe: give an enum at most 256 names");
  value_names names;
  for (const auto value : values) names.emplace(static_cast<std::int64_t>(value), take_item(items));
  return names;
}

template <class T>
const type_info& type_of();

template <class T>
void reset_value(void* value) {
  *static_cast<T*>(value) = T();
}

template <class Integer>
type_info describe_integer() {
  return {
      .kind = std::is_signed_v<Integer> ? type_kind::signed_integer : type_kind::unsigned_integer,
      .size_bytes = sizeof(Integer)};
}

template <class Duration>
type_info describe_time(bool is_time_point) {
  auto info = describe_integer<typename Duration::rep>();
  info.unit_num = Duration::period::num;
  info.unit_den = Duration::period::den;
  info.is_time_point = is_time_point;
  return info;
}

template <class T, class Element, type_kind Kind>
type_info describe_container() {
  type_info info{.kind = Kind,
                 .reset = &reset_value<T>,
                 .element = &type_of<Element>,
                 .length = array_length<T>};
  info.size = [](const void* container) -> std::size_t {
    if constexpr (Kind == type_kind::optional) {
      return static_cast<const T*>(container)->has_value() ? 1 : 0;
    } else {
      return static_cast<const T*>(container)->size();
    }
  };
  info.visit = [](const void* container, void* state, element_visitor each) {
    const auto& values = *static_cast<const T*>(container);
    if constexpr (Kind == type_kind::optional) {
      if (values) each(state, nullptr, std::addressof(*values));
    } else if constexpr (Kind == type_kind::map) {
      for (const auto& [key, value] : values) {
        each(state, std::addressof(key), std::addressof(value));
      }
    } else {
      for (const auto& value : values) each(state, nullptr, std::addressof(value));
    }
  };
  if constexpr (integer_map<T>) info.key = &type_of<typename T::key_type>;
  if constexpr (is_instance<T, std::vector>) {
    info.heap_bytes = [](const void* container) {
      return static_cast<const T*>(container)->capacity() * sizeof(Element);
    };
  }
  if constexpr (Kind == type_kind::map || Kind == type_kind::set) {
    info.is_stored_whole = std::is_empty_v<typename T::key_compare>;
    info.heap_bytes = [](const void* container) {
      constexpr auto node_bytes = 4 * sizeof(void*) + sizeof(typename T::value_type);
      return static_cast<const T*>(container)->size() * node_bytes;
    };
    info.insert_key = [](void* container, void* state, key_reader read) -> void* {
      auto& values = *static_cast<T*>(container);
      auto key = typename T::key_type();
      read(state, std::addressof(key));
      // Stored keys are sorted.
      if constexpr (Kind == type_kind::map) {
        return std::addressof(values.try_emplace(values.end(), std::move(key))->second);
      } else {
        values.insert(values.end(), std::move(key));
        return nullptr;
      }
    };
  } else {
    info.insert = [](void* container, [[maybe_unused]] std::size_t position) -> void* {
      auto& values = *static_cast<T*>(container);
      if constexpr (Kind == type_kind::optional) {
        return std::addressof(*(values = Element()));
      } else if constexpr (array_length<T> != 0) {
        return std::addressof(values[position]);
      } else {
        return std::addressof(values.emplace_back());
      }
    };
  }
  return info;
}

template <class T, std::size_t... Position>
type_info describe_variant(std::index_sequence<Position...> /*all*/) {
  type_info info{.kind = type_kind::variant,
                 .alternatives = {&type_of<std::variant_alternative_t<Position, T>>...}};
  (info.names.emplace(Position, alternative_name<std::variant_alternative_t<Position, T>>()), ...);
  info.size = [](const void* variant) { return static_cast<const T*>(variant)->index(); };
  info.visit = [](const void* variant, void* state, element_visitor each) {
    const auto* held = static_cast<const T*>(variant);
    const std::array<const void*, sizeof...(Position)> values{std::get_if<Position>(held)...};
    each(state, nullptr, values.at(held->index()));
  };
  info.insert = [](void* variant, std::size_t position) {
    auto* held = static_cast<T*>(variant);
    void* value = nullptr;
    ((value = position == Position ? std::addressof(held->template emplace<Position>()) : value),
     ...);
    return value;
  };
  return info;
}

template <class T>
auto add_retired(const T& prototype, field_collector& fields) {
  if constexpr (requires { prototype.troupe_retired_fields(fields); }) {
    return prototype.troupe_retired_fields(fields);
  } else {
    return member_types<>();
  }
}

template <class T>
type_info describe_struct() {
  const T prototype = T();
  field_collector fields(std::addressof(prototype), sizeof(T));
  const auto stored = prototype.troupe_fields(fields);
  const auto retired = durable::add_retired(prototype, fields);
  const auto transient = member_access::add_transient(prototype, fields);
  const struct_layout layout{.object = std::addressof(prototype),
                             .size_bytes = std::is_empty_v<T> ? 0 : sizeof(T),
                             .alignment = alignof(T),
                             .has_vtable = has_vtable<T>(),
                             .padding_mask = padding_mask<T>()};
  const auto place = fields.find_unlisted(layout);
  const bool stores_all = fields.stores_all_of(layout);
  auto info = std::move(fields).finish(T::troupe_name(), &reset_value<T>);
  static_assert(!durable::has_unlisted_member<T>(decltype(stored + retired + transient)()),
                "troupe: a member of this struct or of a base is not stored; add it to "
                "TROUPE_FIELDS, or to TROUPE_TRANSIENT_FIELDS if that is intended");
  info.unlisted_member = place.value_or("");
  info.is_stored_whole = stores_all && !place;
  info.has_constant_defaults = [] {
    const T another = T();
    return has_defaults(type_of<T>(), std::addressof(another));
  };
  return info;
}

template <class T>
type_info describe() {
  TROUPE_REQUIRE_SUPPORTED(problem_of<T>(), "")
  if constexpr (std::is_void_v<T> || !are_supported<T>) {
    return {};
  } else if constexpr (std::is_same_v<T, bool>) {
    return {.kind = type_kind::boolean};
  } else if constexpr (portable_integer<T>) {
    return describe_integer<T>();
  } else if constexpr (std::is_enum_v<T>) {
    auto info = describe<std::underlying_type_t<T>>();
    // NOLINTNEXTLINE(bugprone-invalid-enum-default-initialization): only its type is used
    if constexpr (has_enum_names<T>) info.names = T()->*enum_names_tag();
    return info;
  } else if constexpr (std::is_same_v<T, double>) {
    return {.kind = type_kind::real};
  } else if constexpr (std::is_same_v<T, float>) {
    return {.kind = type_kind::real, .size_bytes = sizeof(float)};
  } else if constexpr (std::is_same_v<T, std::string>) {
    return {.kind = type_kind::text};
  } else if constexpr (std::is_same_v<T, raft::bytes>) {
    return {.kind = type_kind::bytes};
  } else if constexpr (integer_duration<T>) {
    return describe_time<T>(false);
  } else if constexpr (wall_time<T>) {
    return describe_time<typename T::duration>(true);
  } else if constexpr (is_instance<T, std::optional>) {
    return describe_container<T, typename T::value_type, type_kind::optional>();
  } else if constexpr (is_instance<T, std::vector> || array_length<T> != 0) {
    return describe_container<T, typename T::value_type, type_kind::list>();
  } else if constexpr (is_instance<T, std::set>) {
    return describe_container<T, typename T::value_type, type_kind::set>();
  } else if constexpr (is_instance<T, std::map>) {
    return describe_container<T, typename T::mapped_type, type_kind::map>();
  } else if constexpr (is_instance<T, std::variant>) {
    return describe_variant<T>(std::make_index_sequence<std::variant_size_v<T>>());
  } else if constexpr (std::is_same_v<T, std::monostate>) {
    return {.kind = type_kind::structure,
            .name = alternative_name<T>(),
            .has_constant_defaults = [] { return true; }};
  } else {
    return describe_struct<T>();
  }
}

template <class T>
const type_info& type_of() {
  // Never destroyed: other threads may still encode while the program exits.
  static const type_info* const info = new type_info(describe<T>());
  return *info;
}

template <class... Members>
member_types<Members...> field_collector::add([[maybe_unused]] std::string_view names,
                                              [[maybe_unused]] bool is_retired,
                                              [[maybe_unused]] const Members&... members) {
  // Otherwise TROUPE_CHECK_FIELDS has reported the field.
  if constexpr (are_supported<Members...>) {
    (add_one(take_item(names), &type_of<Members>, std::addressof(members), sizeof(Members),
             is_retired),
     ...);
  }
  return {};
}

template <class Member, class... Rest>
auto field_collector::add_named(std::string_view name, const Member& member, const Rest&... rest) ->
    typename named_types<void, Member, Rest...>::type {
  if constexpr (are_supported<Member>) {
    add_one(name, &type_of<Member>, std::addressof(member), sizeof(Member), false);
  }
  add_named(rest...);
  return {};
}

}  // namespace troupe::durable
