// bad_access: the exception for reading the value of an `expected` that holds an error. Independent
// of the error's type.
#pragma once

#include <memory>
#include <string>
#include <type_traits>
#include <utility>
#include <variant>

namespace troupe::raft {

/// Such as "refused: not enough bolts".
template <class E>
std::string text_of_error(const E& failure) {
  if constexpr (std::is_convertible_v<const E&, std::string>) {
    return failure;
  } else if constexpr (requires { std::string(name_of(failure.code)) + failure.message; }) {
    return std::string(name_of(failure.code)) + ": " + failure.message;
  } else if constexpr (requires { std::string(failure.message); }) {
    return std::string(failure.message);
  } else if constexpr (std::is_enum_v<E>) {
    return "error " + std::to_string(static_cast<long long>(failure));
  } else {
    return "an error";
  }
}

class bad_access : public std::bad_variant_access {
 public:
  explicit bad_access(const std::string& failure)
      : text_(std::make_shared<const std::string>("the result has no value: " + failure)) {}
  [[nodiscard]] const char* what() const noexcept override { return text_->c_str(); }

 private:
  std::shared_ptr<const std::string> text_;  ///< copying an exception must not throw
};

/// While it is active, this thread throws a plain std::bad_variant_access instead. What a command
/// throws may be stored, so its text must be the same on the replicas of an earlier release.
class plain_bad_access {
 public:
  explicit plain_bad_access(bool activates) : before_(std::exchange(flag(), activates)) {}
  ~plain_bad_access() { flag() = before_; }
  plain_bad_access(const plain_bad_access&) = delete;
  plain_bad_access& operator=(const plain_bad_access&) = delete;

  [[nodiscard]] static bool is_active() { return flag(); }

 private:
  static bool& flag() {
    thread_local bool is_set = false;
    return is_set;
  }

  bool before_;
};

/// Returns only while a plain_bad_access is active.
template <class E>
[[gnu::cold, gnu::noinline]] void report_bad_access(const E& failure) {
  if (!plain_bad_access::is_active()) throw bad_access(raft::text_of_error(failure));
}

}  // namespace troupe::raft
