// expected: a value or the reason why there is none; the part of C++23's std::expected that we use.
// Give way to the standard's as soon as every supported compiler has it.
#pragma once

#include <concepts>
#include <iosfwd>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

namespace troupe::raft {

template <class E>
class unexpected {
 public:
  explicit unexpected(E error) : error_(std::move(error)) {}
  [[nodiscard]] const E& error() const& { return error_; }
  [[nodiscard]] E&& error() && { return std::move(error_); }

 private:
  E error_;
};

template <class From, class To>
concept has_conversion_function = requires(From&& from) {
  std::forward<From>(from).operator To();
};

/// Whether a `From` needs a constructor or conversion function to become a `T`. C++ applies only
/// one of those implicitly, so it could not also become an `Expected`, unless it has its own way.
template <class From, class T, class E, class Expected, class Plain = std::remove_cvref_t<From>>
concept user_convertible =
    std::disjunction_v<std::is_class<T>, std::is_class<Plain>> &&
    !std::is_base_of_v<Expected, Plain> &&
    !std::is_same_v<Plain, unexpected<E>> && !std::is_base_of_v<T, Plain> &&
    !has_conversion_function<From, Expected> && std::is_convertible_v<From, T>;

template <class T, class E>
class [[nodiscard]] expected {
 public:
  expected(T value) : held_(std::in_place_index<0>, std::move(value)) {}
  /// Such as "ok" for a std::string, or std::nullopt for a std::optional.
  template <user_convertible<T, E, expected> From>
  expected(From&& value)  // NOLINT(bugprone-forwarding-reference-overload)
      : held_(std::in_place_index<0>, converted(std::forward<From>(value))) {}
  expected(unexpected<E> failed) : held_(std::in_place_index<1>, std::move(failed).error()) {}
  /// Holds `T()`, for a caller that fills it in place. A template, so that `{}` never selects it.
  template <std::same_as<std::in_place_t> Tag>
  explicit expected(Tag /*tag*/) : held_(std::in_place_index<0>) {}

  [[nodiscard]] bool has_value() const { return held_.index() == 0; }
  explicit operator bool() const { return has_value(); }

  /// These throw std::bad_variant_access if there is no value.
  [[nodiscard]] const T& value() const& {
    check();
    return std::get<0>(held_);
  }
  [[nodiscard]] T& value() & {
    check();
    return std::get<0>(held_);
  }
  [[nodiscard]] T&& value() && {
    check();
    return std::get<0>(std::move(held_));
  }
  const T& operator*() const& { return value(); }
  T& operator*() & { return value(); }
  T&& operator*() && { return std::move(*this).value(); }
  const T* operator->() const { return &value(); }
  T* operator->() { return &value(); }

  [[nodiscard]] const E& error() const& { return std::get<1>(held_); }
  [[nodiscard]] E&& error() && { return std::get<1>(std::move(held_)); }

 private:
  /// An error's type may throw an exception that says more.
  void check() const {
    if constexpr (requires(const E& why) { report_missing_value(why); }) {
      if (!has_value()) report_missing_value(error());
    }
  }

  /// Unlike a cast, considers no explicit constructor.
  template <class From>
  static T converted(From&& value) {
    return std::forward<From>(value);
  }

  std::variant<T, E> held_;
};

/// Success carries nothing; only a failure says something.
template <class E>
class [[nodiscard]] expected<void, E> {
 public:
  expected() = default;
  expected(unexpected<E> failed) : held_(std::in_place_index<1>, std::move(failed).error()) {}

  [[nodiscard]] bool has_value() const { return held_.index() == 0; }
  explicit operator bool() const { return has_value(); }
  [[nodiscard]] const E& error() const& { return std::get<1>(held_); }

 private:
  std::variant<std::monostate, E> held_;
};

/// Prints the error, or "ok" with the value if that can be printed. Test frameworks use it.
template <class Traits, class T, class E>
std::basic_ostream<char, Traits>& operator<<(std::basic_ostream<char, Traits>& out,
                                             const expected<T, E>& shown) {
  if (!shown) {
    if constexpr (requires { out << shown.error(); }) return out << shown.error();
    if constexpr (requires { out << shown.error().message; }) return out << shown.error().message;
    return out << "an error";
  }
  out << "ok";
  if constexpr (requires { out << *shown; }) out << ": " << *shown;
  return out;
}

}  // namespace troupe::raft
