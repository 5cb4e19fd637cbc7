// coverage: the combinations of handlers and outcomes that one run has reached. The search prefers
// plans that reach new ones.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <utility>

#include "codec/checksum.hpp"

namespace troupe::durable::explorer {

class coverage {
 public:
  /// `event` names a handler or effect with its outcome, and has no keys or values.
  void note(const std::string& actor, std::string_view event) {
    const auto now = codec::checksum64(event);
    auto& [older, newer] = last_of_[actor];
    reached_.insert((((older * 31) + newer) * 31) + now);
    reached_.insert(((std::exchange(last_, now) * 37) + now) * 37);
    older = std::exchange(newer, now);
  }

  /// Hashes of three events in a row on one actor, and of two in a row on any.
  [[nodiscard]] const std::set<std::uint64_t>& reached() const { return reached_; }

 private:
  std::map<std::string, std::pair<std::uint64_t, std::uint64_t>> last_of_;
  std::uint64_t last_ = 0;
  std::set<std::uint64_t> reached_;
};

}  // namespace troupe::durable::explorer
