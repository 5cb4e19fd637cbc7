// unlisted_members: finds out at compile time whether a struct has a member that its macros do not
// list. Independent of what the members mean.
//
// C++20 cannot enumerate members, so every test here is one-sided: it may miss a member, but it
// never reports one that does not exist. member_layout.hpp finds more at run time.
#pragma once

#include <cstddef>
#include <cstring>
#include <exception>
#include <string>
#include <type_traits>
#include <utility>

#include "durable/encoding/type_info.hpp"

namespace troupe::durable {

// An aggregate accepts one initializer for each base and member. An initializer that does not
// convert to a base goes to the first member of that base instead, so its members count too.

template <class Base, class T>
concept base_with_members =
    std::is_base_of_v<Base, T> && std::is_aggregate_v<Base> && !std::is_empty_v<Base>;
template <class T>
concept empty_class = (sizeof(T) > 0) && std::is_empty_v<T>;  // NOLINT(bugprone-sizeof-expression)

/// `const&` makes a member's own converting constructor the better choice, not an ambiguous one.
template <class T>
struct any_initializer {
  template <class Member>
  requires(!base_with_members<Member, T>) operator Member() const& { std::terminate(); }
};

template <class T>
struct empty_initializer {
  template <empty_class Member>
  operator Member() const& {
    std::terminate();
  }
  template <class Member>
  requires(!empty_class<Member> && !base_with_members<Member, T>) operator Member() const& = delete;
};

template <class T, std::size_t>
using initializer_at = any_initializer<T>;

template <class T, class Last, std::size_t... Before>
constexpr bool accepts_initializers(std::index_sequence<Before...> /*before*/) {
  return requires {
    T{initializer_at<T, Before>{}..., Last{}};
  };
}

/// Whether more than `Listed` members from `Position` on hold data.
template <class T, std::size_t Listed, std::size_t Position = 0>
constexpr bool has_more_members() {
  if constexpr (!accepts_initializers<T, any_initializer<T>>(
                    std::make_index_sequence<Position + Listed>())) {
    return false;
  } else if constexpr (accepts_initializers<T, empty_initializer<T>>(
                           std::make_index_sequence<Position>())) {
    return has_more_members<T, Listed, Position + 1>();
  } else if constexpr (Listed == 0) {
    return true;
  } else {
    return has_more_members<T, Listed - 1, Position + 1>();
  }
}

/// An array takes one initializer for each element.
template <class Member, class Element = std::remove_all_extents_t<Member>>
inline constexpr std::size_t initializers_of = std::is_empty_v<Element>
                                                   ? 0
                                                   // NOLINTNEXTLINE(bugprone-sizeof-expression)
                                                   : sizeof(Member) / sizeof(Element);

template <class T>
struct with_vtable : T {
  virtual ~with_vtable() = default;
};

/// True for virtual functions and virtual bases.
template <class T>
constexpr bool has_vtable() {
  if constexpr (std::is_polymorphic_v<T> || std::is_final_v<T> || std::is_aggregate_v<T> ||
                std::is_union_v<T>) {
    return std::is_polymorphic_v<T>;
  } else {
    return sizeof(with_vtable<T>) == sizeof(T);
  }
}

/// A struct at the start of another is moved back if both have the same empty base.
template <class Member>
concept may_share_base = requires {
  typename Member::troupe_self;
};

template <class T, class... Members>
constexpr bool has_unlisted_member(member_types<Members...> /*listed*/) {
  // Keeps the recursion within the compilers' limits.
  constexpr std::size_t counted_max = 200;
  constexpr auto listed = (std::size_t{0} + ... + initializers_of<Members>);
  constexpr bool lists_base = (base_with_members<std::remove_all_extents_t<Members>, T> || ...);
  if constexpr (std::is_empty_v<T> || has_vtable<T>()) {
    return false;
  } else if constexpr (std::is_aggregate_v<T> && listed <= counted_max && !lists_base) {
    return has_more_members<T, listed>();
  } else {
    // The order of the members is unknown, so each may be followed by padding.
    constexpr std::size_t slack = (may_share_base<Members> || ...) ? 1 : 0;
    return sizeof(T) / alignof(T) >
           (slack + ... + ((sizeof(Members) + alignof(T) - 1) / alignof(T)));
  }
}

/// One byte for each of T's, which is 0 for padding. Empty if the compiler cannot tell.
template <class T>
std::string padding_mask() {
#if __has_builtin(__builtin_clear_padding)
  union storage {
    storage() {}
    ~storage() {}
    T value;
  } bytes;
  std::memset(static_cast<void*>(&bytes), 0xff, sizeof bytes);
  __builtin_clear_padding(&bytes);
  return {reinterpret_cast<const char*>(&bytes), sizeof(T)};
#else
  return {};
#endif
}

}  // namespace troupe::durable
