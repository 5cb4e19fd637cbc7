// coverage: the combinations of handlers and outcomes that one run has reached, and where in its
// plan. Independent of what the search does with them.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <string_view>
#include <utility>

#include "codec/checksum.hpp"

namespace troupe::durable::explorer {

class coverage {
 public:
  /// Where a combination was first reached.
  struct place {
    std::uint64_t event = 0;  ///< a hash of its last event
    std::size_t actions = 0;  ///< how many of the plan's had begun
  };

  void begin_action() { ++actions_; }
  /// `event` names a handler or effect with its outcome, and has no keys or values.
  void note(const std::string& actor, std::string_view event) {
    const auto now = codec::checksum64(event);
    auto& [older, newer] = last_of_[actor];
    reached_.try_emplace((((older * 31) + newer) * 31) + now, place{now, actions_});
    reached_.try_emplace(((std::exchange(last_, now) * 37) + now) * 37, place{now, actions_});
    older = std::exchange(newer, now);
  }

  /// By the hash of three events in a row on one actor, or of two in a row on any.
  [[nodiscard]] const std::map<std::uint64_t, place>& reached() const { return reached_; }

 private:
  std::map<std::string, std::pair<std::uint64_t, std::uint64_t>> last_of_;
  std::uint64_t last_ = 0;
  std::size_t actions_ = 0;
  std::map<std::uint64_t, place> reached_;
};

}  // namespace troupe::durable::explorer
