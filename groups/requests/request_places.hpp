// request_places: a limit on pending requests that all groups share, where a request cannot be
// taken back. Thread-safe. Independent of where the requests are.
//
// Up to the limit any group gets a place, so a lone group can have them all. A reserve follows, of
// which a group gets more only while it holds less than is free. So the group that holds the most
// is rejected first, and one that holds little finds a place.
//
//   bound    one entry for each group that holds a place
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <mutex>
#include <string>
#include <unordered_map>
#include <utility>

namespace troupe::groups {

/// Create it with std::make_shared.
class request_places : public std::enable_shared_from_this<request_places> {
 public:
  struct amount {
    std::uint64_t requests = 0;
    std::uint64_t bytes = 0;
  };

  /// Frees a place, which points to its group's entry.
  struct release {
    std::shared_ptr<request_places> of;
    std::size_t bytes;
    void operator()(std::pair<const std::string, amount>* group) const;
  };
  using place = std::unique_ptr<std::pair<const std::string, amount>, release>;

  /// The `reserve` is at most as large as the `limit`.
  request_places(amount limit, amount reserve) : limit_(limit), reserve_(reserve) {}

  /// Null if the request is rejected.
  [[nodiscard]] place take(const std::string& group, std::size_t bytes);

 private:
  const amount limit_;
  const amount reserve_;
  std::mutex guard_;
  amount total_;
  std::unordered_map<std::string, amount> held_;
};

}  // namespace troupe::groups
