// actor_options: the macros with which an actor type declares indexes and expiry. Independent of
// how a shard applies them.
#pragma once

#include <chrono>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "durable/app_definition.hpp"

/// Put it in the public part of an actor, to find actors by up to four of its TROUPE_FIELDS. Each
/// is a string, bool, integer, enum, duration or time point, or a std::optional of one.
#define TROUPE_INDEXED_FIELDS(...)                                         \
  static_assert(::troupe::durable::has_distinct_items(#__VA_ARGS__),       \
                "troupe: list each indexed field only once");              \
  ::troupe::durable::indexed_members troupe_indexed_fields() const {       \
    return ::troupe::durable::members_to_index(#__VA_ARGS__, __VA_ARGS__); \
  }

/// Put it in the public part of an actor, to delete each actor that has been idle for this long.
#define TROUPE_EXPIRE_AFTER(duration)                                      \
  static constexpr ::std::chrono::milliseconds troupe_expiry() {           \
    static_assert((duration) >= ::std::chrono::milliseconds(1),            \
                  "troupe: give TROUPE_EXPIRE_AFTER a positive duration"); \
    return duration;                                                       \
  }

namespace troupe::durable {

template <class T>
inline constexpr bool is_indexable =
    std::is_integral_v<T> || std::is_enum_v<T> || std::is_same_v<T, std::string> ||
    integer_duration<T> || wall_time<T>;
template <class T>
inline constexpr bool is_indexable<std::optional<T>> = is_indexable<T>;

struct indexed_members {
  std::string_view names;  ///< the text of the macro's arguments
  std::vector<const void*> addresses;
};

template <class... Members>
indexed_members members_to_index(std::string_view names, const Members&... members) {
  static_assert(sizeof...(Members) <= actor_indexes_max, "troupe: index at most four fields");
  static_assert((is_indexable<Members> && ...),
                "troupe: index only a string, bool, integer, enum, duration or time point, or a "
                "std::optional of one");
  return {names, {std::addressof(members)...}};
}

/// The stored names of these members of `actor`. One that is not stored keeps its C++ name, for the
/// error that the schema then gets.
std::vector<std::string> stored_names(const type_info& type, const void* actor,
                                      indexed_members members);

template <class Actor>
void define_options(actor_definition& actor) {
  if constexpr (requires { &Actor::troupe_indexed_fields; }) {
    const Actor prototype = Actor();
    actor.indexes = stored_names(type_of<Actor>(), std::addressof(prototype),
                                 prototype.troupe_indexed_fields());
  }
  if constexpr (requires { Actor::troupe_expiry(); }) actor.expiry = Actor::troupe_expiry();
}

}  // namespace troupe::durable
