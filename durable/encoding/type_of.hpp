// type_of: derives the type_info of a C++ type, and rejects unsupported types at compile time.
// Independent of actors and of any encoding library.
#pragma once

#include <chrono>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <type_traits>
#include <vector>

#include "durable/encoding/compile_warning.hpp"
#include "durable/encoding/member_access.hpp"
#include "durable/encoding/type_info.hpp"
#include "durable/encoding/unlisted_members.hpp"
#include "raft/bytes.hpp"

namespace troupe::durable {

/// A struct with its own TROUPE_FIELDS, not one inherited from a base.
template <class T>
concept has_fields = std::is_same_v<typename T::troupe_self, T>;

template <class T, template <class...> class Template>
inline constexpr bool is_instance = false;
template <template <class...> class Template, class... Arguments>
inline constexpr bool is_instance<Template<Arguments...>, Template> = true;

template <class T>
inline constexpr bool never = false;

/// Whether char and wchar_t are signed depends on the platform.
template <class T>
concept portable_integer = std::is_integral_v<T> && sizeof(T) <= 8 && !std::is_same_v<T, char> &&
                           !std::is_same_v<T, wchar_t>;
template <class T>
concept integer_duration =
    is_instance<T, std::chrono::duration> && portable_integer<typename T::rep>;
template <class T>
concept wall_time = integer_duration<typename T::duration> &&
    std::is_same_v<T, std::chrono::sys_time<typename T::duration>>;
template <class T>
concept string_map = is_instance<T, std::map> &&
    (std::is_same_v<typename T::key_compare, std::less<std::string>> ||
     std::is_same_v<typename T::key_compare, std::less<>>)&&std::is_same_v<typename T::key_type,
                                                                           std::string>;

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
  type_info info{.kind = Kind, .reset = &reset_value<T>, .element = &type_of<Element>};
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
      if (values) each(state, {}, std::addressof(*values));
    } else if constexpr (Kind == type_kind::list) {
      for (const auto& value : values) each(state, {}, std::addressof(value));
    } else {
      for (const auto& [key, value] : values) each(state, key, std::addressof(value));
    }
  };
  info.insert = [](void* container, [[maybe_unused]] std::string_view key) -> void* {
    auto& values = *static_cast<T*>(container);
    if constexpr (Kind == type_kind::optional) {
      return std::addressof(*(values = Element()));
    } else if constexpr (Kind == type_kind::list) {
      return std::addressof(values.emplace_back());
    } else {
      return std::addressof(values[std::string(key)]);
    }
  };
  return info;
}

TROUPE_DEFINE_WARNING(unlisted_member,
                      "a member of this struct or of a base is not stored; add it to "
                      "TROUPE_FIELDS, or to TROUPE_TRANSIENT_FIELDS if that is intended");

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
  const auto place = fields.find_unlisted({.object = std::addressof(prototype),
                                           .size_bytes = std::is_empty_v<T> ? 0 : sizeof(T),
                                           .alignment = alignof(T),
                                           .has_vtable = has_vtable<T>(),
                                           .padding_mask = padding_mask<T>()});
  auto info = std::move(fields).finish(T::troupe_name(), &reset_value<T>);
  if constexpr (durable::has_unlisted_member<T>(decltype(stored + retired + transient)())) {
    T::troupe_warner()(unlisted_member<T>());
    info.warning = unlisted_member<T>::text;
  }
  if (place) info.warning = unlisted_member<T>::text + ("; look " + *place);
  info.has_constant_defaults = [] {
    const T another = T();
    return has_defaults(type_of<T>(), std::addressof(another));
  };
  return info;
}

template <class T>
type_info describe() {
  if constexpr (std::is_void_v<T>) {
    return {};
  } else if constexpr (std::is_same_v<T, bool>) {
    return {.kind = type_kind::boolean};
  } else if constexpr (portable_integer<T>) {
    return describe_integer<T>();
  } else if constexpr (std::is_enum_v<T>) {
    return describe<std::underlying_type_t<T>>();
  } else if constexpr (std::is_same_v<T, double>) {
    return {.kind = type_kind::real};
  } else if constexpr (std::is_same_v<T, std::string>) {
    return {.kind = type_kind::text};
  } else if constexpr (std::is_same_v<T, raft::bytes>) {
    return {.kind = type_kind::bytes};
  } else if constexpr (integer_duration<T>) {
    return describe_time<T>(false);
  } else if constexpr (wall_time<T>) {
    return describe_time<typename T::duration>(true);
  } else if constexpr (is_instance<T, std::optional>) {
    static_assert(!is_instance<typename T::value_type, std::optional>,
                  "troupe: wrap the inner std::optional of a nested one in a struct");
    return describe_container<T, typename T::value_type, type_kind::optional>();
  } else if constexpr (std::is_same_v<T, std::vector<bool>>) {
    static_assert(never<T>, "troupe: replace std::vector<bool> with std::vector<std::uint8_t>");
  } else if constexpr (is_instance<T, std::vector>) {
    return describe_container<T, typename T::value_type, type_kind::list>();
  } else if constexpr (string_map<T>) {
    return describe_container<T, typename T::mapped_type, type_kind::map>();
  } else if constexpr (has_fields<T>) {
    return describe_struct<T>();
  } else if constexpr (requires { typename T::hasher; }) {
    static_assert(never<T>,
                  "troupe: replace the unordered container with std::map<std::string, V> or "
                  "std::vector, because its order differs between nodes");
  } else {
    static_assert(
        never<T>,
        "troupe: add TROUPE_FIELDS(type, fields...) to this struct, or change the type to "
        "bool, an integer, double, an enum, std::string, raft::bytes, a duration, "
        "troupe::time_point, std::optional, std::vector or std::map<std::string, V>");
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
                                              const Members&... members) {
  (add_one(take_item(names), &type_of<Members>, std::addressof(members), sizeof(Members),
           is_retired),
   ...);
  return {};
}

template <class Member, class... Rest>
auto field_collector::add_named(std::string_view name, const Member& member, const Rest&... rest) ->
    typename named_types<void, Member, Rest...>::type {
  add_one(name, &type_of<Member>, std::addressof(member), sizeof(Member), false);
  add_named(rest...);
  return {};
}

}  // namespace troupe::durable
