// password_attempts: rate limits for password checks, each of which takes tens of milliseconds. The
// caller supplies the time. Independent of passwords and requests.
//
// A wrong password counts against both its source address and the user, which limits one address
// that tries many users as well as many addresses that try one. A user has a separate limit at each
// address they signed in from before, whatever others try under that name.
#pragma once

#include <chrono>
#include <cstddef>
#include <mutex>
#include <string>
#include <string_view>
#include <unordered_map>

namespace troupe::http {

/// A burst of attempts, and then one per `interval`.
struct attempt_rate {
  std::size_t at_once = 0;
  std::chrono::milliseconds interval{};
};

/// The same rate for each of many names. Keeps about `names_max` of them.
class attempts_by_name {
 public:
  using time_point = std::chrono::steady_clock::time_point;

  attempts_by_name(attempt_rate rate, std::size_t names_max) : rate_(rate), names_max_(names_max) {}

  [[nodiscard]] bool has_room(const std::string& name, time_point now) const;
  void add(const std::string& name, time_point now);
  void take_back(const std::string& name);

 private:
  void forget_some(time_point now);

  attempt_rate rate_;
  std::size_t names_max_;
  /// When all of a name's attempts will be forgotten.
  std::unordered_map<std::string, time_point> clear_at_;
};

/// Thread-safe.
class password_attempts {
 public:
  using time_point = attempts_by_name::time_point;

  struct settings {
    attempt_rate of_address{50, std::chrono::seconds(2)};
    attempt_rate of_user{50, std::chrono::seconds(1)};
    std::size_t names_max = 10'000;
    std::chrono::hours known_for{24 * 7};  ///< per user and address, after a success
  };

  explicit password_attempts(const settings& s);
  password_attempts() : password_attempts(settings{}) {}

  /// Counts an attempt as failed until succeeded() is called. False if the limit is reached.
  [[nodiscard]] bool begin(std::string_view user, std::string_view address, time_point now);
  void succeeded(std::string_view user, std::string_view address, time_point now);

 private:
  const std::chrono::hours known_for_;
  const std::size_t names_max_;
  std::mutex guard_;
  attempts_by_name addresses_;
  attempts_by_name users_;
  attempts_by_name known_users_;  ///< users at addresses they signed in from before
  std::unordered_map<std::string, time_point> known_until_;
};

}  // namespace troupe::http
