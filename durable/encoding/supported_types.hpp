// supported_types: decides at compile time which types a field may have, and reports the others by
// the field's name. Independent of how a type is described or encoded.
#pragma once

#include <array>
#include <chrono>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <type_traits>
#include <variant>
#include <vector>

#include "durable/encoding/type_info.hpp"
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
inline constexpr std::size_t array_length = 0;
template <class T, std::size_t Length>
inline constexpr std::size_t array_length<std::array<T, Length>> = Length;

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

/// The wire name of T as an alternative of a variant. Empty if it cannot be one.
template <class T>
constexpr std::string_view alternative_name() {
  if constexpr (has_fields<T>) {
    return T::troupe_name();
  } else if constexpr (std::is_same_v<T, std::monostate>) {
    return "monostate";
  } else if constexpr (std::is_same_v<T, bool>) {
    return "bool";
  } else if constexpr (portable_integer<T>) {
    std::string_view name = "uint64";
    if (sizeof(T) == 1) name = "uint8";
    if (sizeof(T) == 2) name = "uint16";
    if (sizeof(T) == 4) name = "uint32";
    return name.substr(std::is_signed_v<T> ? 1 : 0);
  } else if constexpr (std::is_enum_v<T>) {
    return alternative_name<std::underlying_type_t<T>>();
  } else if constexpr (integer_duration<T> || wall_time<T>) {
    return alternative_name<typename T::rep>();
  } else if constexpr (std::is_same_v<T, float>) {
    return "float";
  } else if constexpr (std::is_same_v<T, double>) {
    return "double";
  } else if constexpr (std::is_same_v<T, std::string>) {
    return "string";
  } else if constexpr (std::is_same_v<T, raft::bytes>) {
    return "bytes";
  } else if constexpr (is_instance<T, std::vector> || array_length<T> != 0) {
    return "list";
  } else if constexpr (is_instance<T, std::set>) {
    return "set";
  } else if constexpr (is_instance<T, std::map>) {
    return "map";
  } else {
    return {};
  }
}

template <class T>
concept integer_key = (alternative_name<T>() != "bool") &&
                      (portable_integer<T> || std::is_enum_v<T> || integer_duration<T> ||
                       wall_time<T>);
template <class T>
concept integer_map = is_instance<T, std::map> && integer_key<typename T::key_type>;

template <class T, std::size_t Count>
constexpr bool are_distinct(const std::array<T, Count>& values) {
  for (std::size_t i = 0; i < Count; ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      if (values[i] == values[j]) return false;
    }
  }
  return true;
}

enum class type_problem : std::uint8_t {
  none,
  unsupported,
  unordered,
  vector_of_bool,
  nested_optional,
  alternatives,
};

template <class T>
constexpr type_problem problem_of();

template <class... Alternatives>
constexpr type_problem problem_of_variant(const std::variant<Alternatives...>* /*type*/) {
  for (const auto problem : {problem_of<Alternatives>()...}) {
    if (problem != type_problem::none) return problem;
  }
  const std::array names{std::string_view(), alternative_name<Alternatives>()...};
  return sizeof...(Alternatives) <= alternatives_max && durable::are_distinct(names)
             ? type_problem::none
             : type_problem::alternatives;
}

/// Does not look into structs, which report their own fields.
template <class T>
constexpr type_problem problem_of() {
  if constexpr (std::is_same_v<T, std::vector<bool>>) {
    return type_problem::vector_of_bool;
  } else if constexpr (is_instance<T, std::optional>) {
    return is_instance<typename T::value_type, std::optional>
               ? type_problem::nested_optional
               : problem_of<typename T::value_type>();
  } else if constexpr (is_instance<T, std::vector> || is_instance<T, std::set> ||
                       array_length<T> != 0) {
    return problem_of<typename T::value_type>();
  } else if constexpr (string_map<T> || integer_map<T>) {
    const auto of_key = problem_of<typename T::key_type>();
    return of_key == type_problem::none ? problem_of<typename T::mapped_type>() : of_key;
  } else if constexpr (is_instance<T, std::variant>) {
    return durable::problem_of_variant(static_cast<const T*>(nullptr));
  } else if constexpr (std::is_void_v<T> || has_fields<T>) {
    return type_problem::none;
  } else if constexpr (requires { typename T::hasher; }) {
    return type_problem::unordered;
  } else {
    return is_instance<T, std::map> || alternative_name<T>().empty() ? type_problem::unsupported
                                                                     : type_problem::none;
  }
}

template <class... Types>
inline constexpr bool are_supported = ((problem_of<Types>() == type_problem::none) && ...);

/// `where` ends each message.
#define TROUPE_REQUIRE_SUPPORTED(problem, where)                                                   \
  static_assert((problem) != ::troupe::durable::type_problem::unsupported,                         \
                "troupe: add TROUPE_FIELDS(type, fields...) to this struct, or change the type "   \
                "to bool, an integer, float, double, an enum, std::string, raft::bytes, a "        \
                "duration, troupe::time_point, std::optional, std::vector, std::array, std::set, " \
                "std::variant or a std::map with string, integer or enum keys" where);             \
  static_assert((problem) != ::troupe::durable::type_problem::unordered,                           \
                "troupe: replace the unordered container with std::map or std::set, because "      \
                "its order differs between nodes" where);                                          \
  static_assert((problem) != ::troupe::durable::type_problem::vector_of_bool,                      \
                "troupe: replace std::vector<bool> with std::vector<std::uint8_t>" where);         \
  static_assert((problem) != ::troupe::durable::type_problem::nested_optional,                     \
                "troupe: wrap the inner std::optional of a nested one in a struct" where);         \
  static_assert((problem) != ::troupe::durable::type_problem::alternatives,                        \
                "troupe: wrap the variant's alternatives in structs with different names, and "    \
                "use at most 64" where);

/// The problems of a macro's arguments. With a `Stride` of 2, a name precedes each member.
template <std::size_t Stride, class... Arguments>
struct argument_problems {
  static constexpr std::array<type_problem, sizeof...(Arguments)> all{problem_of<Arguments>()...};

  static constexpr type_problem at(std::size_t position) {
    return position < all.size() && (position + 1) % Stride == 0 ? all[position]
                                                                 : type_problem::none;
  }
  static constexpr type_problem first_from(std::size_t position) {
    while (position < all.size() && at(position) == type_problem::none) ++position;
    return at(position);
  }
};

/// A template, so that it runs when the types of the fields are complete.
template <std::size_t Stride, class Report, class... Arguments>
void check_fields(Report report, const Arguments&... /*arguments*/) {
  using problems = argument_problems<Stride, Arguments...>;
  report(problems());
  TROUPE_REQUIRE_SUPPORTED(problems::first_from(128), "")
}

}  // namespace troupe::durable

// The message of a static_assert must be a literal, so the preprocessor writes assertions for each
// of the first 128 arguments.
// clang-format off
#define TROUPE_CHECK_FIELDS(stride, ...)                               \
  ::troupe::durable::check_fields<stride>(                             \
      []<class TroupeProblems>(TroupeProblems) {                       \
        TROUPE_CHECK_64(0, __VA_ARGS__)                                \
        TROUPE_CHECK_64(64, TROUPE_DROP_32(TROUPE_DROP_32(__VA_ARGS__))) \
      } __VA_OPT__(,) __VA_ARGS__);
#define TROUPE_CHECK_64(at, ...) \
  TROUPE_CHECK_32(at, __VA_ARGS__) TROUPE_CHECK_32((at) + 32, TROUPE_DROP_32(__VA_ARGS__))
#define TROUPE_CHECK_32(at, ...) \
  TROUPE_CHECK_16(at, __VA_ARGS__) TROUPE_CHECK_16((at) + 16, TROUPE_DROP_16(__VA_ARGS__))
#define TROUPE_CHECK_16(at, ...) TROUPE_CHECK_EACH(at, __VA_ARGS__,,,,,,,,,,,,,,,,)
#define TROUPE_CHECK_EACH(at, a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, ...) \
  TROUPE_CHECK_1(at, 0, a) TROUPE_CHECK_1(at, 1, b) TROUPE_CHECK_1(at, 2, c)       \
  TROUPE_CHECK_1(at, 3, d) TROUPE_CHECK_1(at, 4, e) TROUPE_CHECK_1(at, 5, f)       \
  TROUPE_CHECK_1(at, 6, g) TROUPE_CHECK_1(at, 7, h) TROUPE_CHECK_1(at, 8, i)       \
  TROUPE_CHECK_1(at, 9, j) TROUPE_CHECK_1(at, 10, k) TROUPE_CHECK_1(at, 11, l)     \
  TROUPE_CHECK_1(at, 12, m) TROUPE_CHECK_1(at, 13, n) TROUPE_CHECK_1(at, 14, o)    \
  TROUPE_CHECK_1(at, 15, p)
#define TROUPE_CHECK_1(start, offset, ...) __VA_OPT__( \
  TROUPE_REQUIRE_SUPPORTED(TroupeProblems::at((start) + (offset)), " (field '" #__VA_ARGS__ "')"))
#define TROUPE_DROP_32(...) TROUPE_DROP_16(TROUPE_DROP_16(__VA_ARGS__))
#define TROUPE_DROP_16(...) TROUPE_DROP_EACH(__VA_ARGS__,,,,,,,,,,,,,,,,)
#define TROUPE_DROP_EACH(a, b, c, d, e, f, g, h, i, j, k, l, m, n, o, p, ...) __VA_ARGS__
// clang-format on
