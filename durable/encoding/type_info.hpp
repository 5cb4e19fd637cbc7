// type_info: describes a C++ type at run time, so that one non-template encoder serves all types.
// Independent of actors and of any encoding library.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <type_traits>
#include <vector>

#include "durable/encoding/member_layout.hpp"

namespace troupe::durable {

/// The values are stored in schemas: never renumber them.
enum class type_kind : std::uint8_t {
  nothing = 0,  ///< void, encoded as nil
  boolean = 1,
  signed_integer = 2,  ///< also enums, durations and time points
  unsigned_integer = 3,
  real = 4,  ///< double or float
  text = 5,
  bytes = 6,
  optional = 7,
  list = 8,  ///< also std::array
  map = 9,
  structure = 10,
  set = 11,
  variant = 12,
};

constexpr bool is_integer(type_kind kind) {
  return kind == type_kind::signed_integer || kind == type_kind::unsigned_integer;
}

/// The names of an enum by value, or of a variant's alternatives by position. A uint64 above
/// INT64_MAX is negative here.
using value_names = std::map<std::int64_t, std::string>;
inline constexpr std::size_t enum_names_max = 256;
inline constexpr std::size_t alternatives_max = 64;

struct type_info;
/// Types refer to each other through functions, because a struct may contain a vector of itself.
using type_getter = const type_info& (*)();

struct field_info {
  std::string name;
  type_getter type = nullptr;
  std::size_t offset = 0;
  bool is_retired = false;
  std::string default_value{};  ///< encoded
};

/// `key` is null except in a map.
using element_visitor = void (*)(void* state, const void* key, const void* element);
/// Assigns the key of a map, or the element of a set.
using key_reader = void (*)(void* state, void* key);

struct type_info {
  type_kind kind = type_kind::nothing;

  // Integers and floats.
  std::uint8_t size_bytes = 0;
  /// A duration or time point counts units of `unit_num / unit_den` seconds. Otherwise 0.
  std::int64_t unit_num = 0;
  std::int64_t unit_den = 0;
  bool is_time_point = false;
  value_names names{};

  /// Containers and structs: assigns a default-constructed value.
  void (*reset)(void* value) = nullptr;
  /// False if a part of the value is or may be missing from its encoding, such as a transient
  /// member or the state of a comparator. It says nothing about the types inside.
  bool is_stored_whole = true;

  // Containers: optional, list, map, set and variant.
  type_getter element = nullptr;            ///< null for a variant
  type_getter key = nullptr;                ///< of a map, unless it is a string
  std::size_t length = 0;                   ///< of a std::array
  std::vector<type_getter> alternatives{};  ///< of a variant
  /// For a variant, the position of its alternative.
  std::size_t (*size)(const void* container) = nullptr;
  /// An estimate, without what the elements own. Null if they are stored in place.
  std::size_t (*heap_bytes)(const void* container) = nullptr;
  void (*visit)(const void* container, void* state, element_visitor each) = nullptr;
  /// Returns a default-constructed element at this position. Null for a map or a set.
  void* (*insert)(void* container, std::size_t position) = nullptr;
  /// Adds a key, and returns its value in a map.
  void* (*insert_key)(void* container, void* state, key_reader read) = nullptr;

  // Structs.
  std::string_view name{};
  std::size_t object_bytes = 0;
  std::vector<field_info> fields{};  ///< in name order
  std::string unlisted_member{};     ///< where it is, such as "after 'cents'"; otherwise empty
  /// Whether a new object still has the defaults in `fields`.
  bool (*has_constant_defaults)() = nullptr;
};

/// Whether each field of the struct has its default.
bool has_defaults(const type_info& type, const void* value);
/// The structs among these types and inside them, each once.
std::vector<const type_info*> structs_in(std::vector<const type_info*> types);

/// The types of the members that a macro lists.
template <class... Members>
struct member_types {
  template <class... Others>
  constexpr member_types<Members..., Others...> operator+(member_types<Others...> /*more*/) const {
    return {};
  }
};

/// The members among alternating names and members.
template <class... Arguments>
struct named_types : std::type_identity<member_types<>> {};
template <class Name, class Member, class... Rest>
struct named_types<Name, Member, Rest...>
    : std::type_identity<decltype(member_types<Member>() + typename named_types<Rest...>::type())> {
};

/// Removes the first item of a comma-separated list and returns it without spaces.
constexpr std::string_view take_item(std::string_view& items) {
  std::size_t end = 0;
  while (end < items.size() && items[end] != ',') ++end;
  auto item = items.substr(0, end);
  items.remove_prefix(end < items.size() ? end + 1 : end);
  while (item.starts_with(' ')) item.remove_prefix(1);
  while (item.ends_with(' ')) item.remove_suffix(1);
  return item;
}

/// Collects the members that TROUPE_FIELDS lists, from a default-constructed struct.
class field_collector {
 public:
  field_collector(const void* prototype, std::size_t size_bytes)
      : prototype_(prototype), size_bytes_(size_bytes) {}

  /// `names` is the text of the macro's arguments. Defined in type_of.hpp.
  template <class... Members>
  member_types<Members...> add(std::string_view names, bool is_retired, const Members&... members);
  /// Alternating names and members. Defined in type_of.hpp.
  template <class Member, class... Rest>
  auto add_named(std::string_view name, const Member& member, const Rest&... rest) ->
      typename named_types<void, Member, Rest...>::type;
  static member_types<> add_named() { return {}; }
  /// Members of any type, which are not stored.
  template <class... Members>
  member_types<Members...> add_transient([[maybe_unused]] std::string_view names,
                                         const Members&... members) {
    (add_extent(take_item(names), std::addressof(members), sizeof(Members), false), ...);
    return {};
  }

  /// Where a member is that none of the lists has.
  [[nodiscard]] std::optional<std::string> find_unlisted(const struct_layout& layout) const;
  /// Whether each byte is known to be a stored field or padding.
  [[nodiscard]] bool stores_all_of(struct_layout layout) const;
  [[nodiscard]] type_info finish(std::string_view name, void (*reset)(void*)) &&;

 private:
  void add_one(std::string_view name, type_getter type, const void* member, std::size_t size_bytes,
               bool is_retired);
  void add_extent(std::string_view name, const void* member, std::size_t size_bytes,
                  bool is_struct);

  const void* prototype_;
  std::size_t size_bytes_;
  std::vector<field_info> fields_;
  std::vector<listed_member> listed_;
  bool has_extents_ = true;  ///< false if a transient member is a bit-field or a reference
};

constexpr bool has_distinct_items(std::string_view items) {
  while (!items.empty()) {
    const auto item = take_item(items);
    for (auto rest = items; !rest.empty();) {
      if (take_item(rest) == item) return false;
    }
  }
  return true;
}

}  // namespace troupe::durable
