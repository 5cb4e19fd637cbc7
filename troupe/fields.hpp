// fields: TROUPE_FIELDS lists the fields of an actor or a message once, for storage, JSON and the
// schema. Includes neither CAF, msgpack-c nor a JSON library.
//
// A field is a bool, an integer, a float, a double, an enum, a std::string, raft::bytes, a
// duration, a troupe::time_point, a struct with TROUPE_FIELDS, or a std::optional, std::vector,
// std::array, std::set, std::variant or std::map of these. A map's keys are strings, integers or
// enums. A variant's alternatives need different names, which structs have; in JSON it is an object
// such as {"card":{"number":"42"}}. The struct must be default-constructible and assignable.
//
// A field that equals its default is not stored. A default must therefore be a constant, and can
// never change. The order of the fields does not matter.
//
// List every member, also those of base classes. One that is in none of these lists would read back
// as its default, so it is an error when the program is compiled or the app is defined.
#pragma once

#include "durable/encoding/type_of.hpp"

/// Put it in the public part of a struct. The C++ names become the stored and JSON names.
///
///     struct place { std::string item; int count = 0; TROUPE_FIELDS(place, item, count) };
#define TROUPE_FIELDS(type, ...)                                              \
  TROUPE_WIRE_NAME(type, #type, #__VA_ARGS__)                                 \
  auto troupe_fields(::troupe::durable::field_collector& troupe_list) const { \
    TROUPE_CHECK_SELF(type)                                                   \
    TROUPE_CHECK_FIELDS(1, __VA_ARGS__)                                       \
    return troupe_list.add(#__VA_ARGS__, false __VA_OPT__(, ) __VA_ARGS__);   \
  }

/// The same with explicit names, so that renaming in C++ changes nothing stored. A name is a
/// letter or '_', then letters, digits or '_'; at most 64 bytes.
///
///     TROUPE_NAMED_FIELDS(place_order, "place", "item", article, "count", quantity)
#define TROUPE_NAMED_FIELDS(type, name, ...)                                  \
  TROUPE_WIRE_NAME(type, name, #__VA_ARGS__)                                  \
  auto troupe_fields(::troupe::durable::field_collector& troupe_list) const { \
    TROUPE_CHECK_SELF(type)                                                   \
    TROUPE_CHECK_FIELDS(2, __VA_ARGS__)                                       \
    return troupe_list.add_named(__VA_ARGS__);                                \
  }

/// A field can never be removed, because stored values may have it. Move it from TROUPE_FIELDS to
/// this list instead. It is still loaded and stored, so migrate() can read it and reset it, but it
/// is missing from JSON, and clients cannot set it.
#define TROUPE_RETIRED_FIELDS(...)                                                    \
  auto troupe_retired_fields(::troupe::durable::field_collector& troupe_list) const { \
    TROUPE_CHECK_FIELDS(1, __VA_ARGS__)                                               \
    return troupe_list.add(#__VA_ARGS__, true, __VA_ARGS__);                          \
  }

/// Lists the members that are deliberately not stored or sent, such as a cache. They may have any
/// type, and have their defaults at the start of every handler. For a base class whose members
/// cannot be named, list `static_cast<const base&>(*this)`.
#define TROUPE_TRANSIENT_FIELDS(...)                                                    \
  auto troupe_transient_fields(::troupe::durable::field_collector& troupe_list) const { \
    return troupe_list.add_transient(#__VA_ARGS__, __VA_ARGS__);                        \
  }

/// Gives an enum names in JSON and OpenAPI, and lets clients send only these values. It is still
/// stored as an integer. Put it right after the enum; inside a struct, write `friend` before it.
///
/// A new version may add names, as it may add alternatives to a variant, but neither can be removed
/// or renamed. Naming an existing enum changes its JSON responses; requests may still use numbers.
///
///     enum class phase { pending, reserved };
///     TROUPE_ENUM(phase, pending, reserved)
#define TROUPE_ENUM(type, ...)                                                         \
  inline __attribute__((unused)) ::troupe::durable::value_names operator->*(           \
      type, ::troupe::durable::enum_names_tag) { /* in a struct: friend TROUPE_ENUM */ \
    using enum type;                                                                   \
    constexpr ::std::array troupe_values{__VA_ARGS__};                                 \
    static_assert(::troupe::durable::are_distinct(troupe_values),                      \
                  "troupe: list each value of " #type " only once");                   \
    static_assert(::troupe::durable::has_enum_names<type>,                             \
                  "troupe: move TROUPE_ENUM into the namespace of " #type);            \
    return ::troupe::durable::name_values(#__VA_ARGS__, troupe_values);                \
  }

// Internal.
#define TROUPE_WIRE_NAME(type, name, items)                               \
  static_assert(::troupe::durable::has_distinct_items(items),             \
                "troupe: list each field and each field name only once"); \
  using troupe_self = type; /* NOLINT(bugprone-macro-parentheses) */      \
  friend struct ::troupe::durable::member_access;                         \
  TROUPE_WARNER                                                           \
  static constexpr ::std::string_view troupe_name() {                     \
    return name;                                                          \
  }
#define TROUPE_CHECK_SELF(type)                                       \
  static_assert(::std::is_same_v<decltype(this), const troupe_self*>, \
                "troupe: replace " #type " with the name of the enclosing struct");
