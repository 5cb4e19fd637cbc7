// actor_options: the macros with which an actor type declares indexes, expiry, retries and its
// shard separator. Independent of how a shard applies them.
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

/// A message, response or timer always runs again if its handler throws. The pause grows from
/// 100 ms to a minute, and the rest of the inbox waits. Put this in the public part of an actor to
/// do the same for requests. A client's call still gets the error.
#define TROUPE_RETRY_EXCEPTIONS() static constexpr bool troupe_retries_exceptions = true;

/// Put it in an actor or a workflow, to choose the shard by the part of the key before the first
/// `separator`, or by the whole key if it has none. Actors with equal parts share a shard, among
/// all types that have a separator. No later version of the app may add, change or remove it.
#define TROUPE_SHARD_SEPARATOR(separator)                                       \
  friend struct ::troupe::durable::declared_separator;                          \
  static constexpr ::std::string_view troupe_shard_separator() {                \
    static_assert(!::std::string_view(separator).empty(),                       \
                  "troupe: give TROUPE_SHARD_SEPARATOR a text, such as \"/\""); \
    return separator;                                                           \
  }

namespace troupe::durable {

/// A friend of the type, because a private declaration that was ignored could never be added.
struct declared_separator {
  template <class Actor>
  static constexpr std::string_view of() {
    return find<Actor>(0);
  }

 private:
  template <class Actor>
  static constexpr auto find(int /*preferred*/) -> decltype(Actor::troupe_shard_separator()) {
    return Actor::troupe_shard_separator();
  }
  template <class Actor>
  static constexpr std::string_view find(long /*otherwise*/) {
    return {};
  }
};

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
  actor.retries_exceptions = requires { Actor::troupe_retries_exceptions; };
  actor.shard_separator = declared_separator::of<Actor>();
}

}  // namespace troupe::durable
