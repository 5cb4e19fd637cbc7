// conflicts: which nodes are refused at present, here or by others, and why: what an operator has
// to put right. Whoever is refused tries again within seconds, so what is not said again is over.
// Readable and writable from every thread. Knows nothing of the rules.
#pragma once

#include <chrono>
#include <map>
#include <mutex>
#include <string>
#include <vector>

namespace troupe::groups {

class conflicts {
 public:
  using clock = std::chrono::steady_clock;

  void note(const std::string& why, clock::time_point now = clock::now()) {
    std::lock_guard lock(guard_);
    forget_old(now);
    if (said_.size() < texts_max || said_.contains(why)) said_[why] = now;
  }
  [[nodiscard]] std::vector<std::string> current(clock::time_point now = clock::now()) {
    std::lock_guard lock(guard_);
    forget_old(now);
    std::vector<std::string> all;
    all.reserve(said_.size());
    for (const auto& [why, at] : said_) all.push_back(why);
    return all;
  }

 private:
  /// Several times the longest pause of whoever dials.
  static constexpr std::chrono::seconds lasts{10};
  /// Anybody who reaches the port can name nodes and addresses.
  static constexpr std::size_t texts_max = 64;

  void forget_old(clock::time_point now) {
    std::erase_if(said_, [now](const auto& one) { return now - one.second > lasts; });
  }

  std::mutex guard_;
  std::map<std::string, clock::time_point> said_;
};

}  // namespace troupe::groups
