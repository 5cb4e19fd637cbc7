// timeline: what happened in a run, as a table for people. Independent of what the events mean.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace troupe::durable::explorer {

/// Such as "40 ms", "2.5 s" or "48 h".
std::string duration_text(std::uint64_t ms);

class timeline {
 public:
  /// Without a subject, `detail` takes the whole line. That of a client's call starts with
  /// "called". These two kinds are never folded.
  struct line {
    std::string subject{};
    std::string name{};
    std::string detail{};
  };

  /// Times count from this call; earlier events have the time 0.
  void start_clock(std::function<std::chrono::milliseconds()> elapsed);
  /// Most runs pass, so `describe` is called only by text().
  void add(std::function<line()> describe);
  void add_note(std::string text);
  /// Ignores later events.
  void close() { is_closed_ = true; }

  /// Folds lines that repeat, and then leaves out the middle if more than `lines_max` remain.
  [[nodiscard]] std::string text(std::size_t lines_max) const;

 private:
  struct event {
    std::chrono::milliseconds time;
    std::function<line()> describe;
  };

  std::function<std::chrono::milliseconds()> elapsed_;
  std::chrono::milliseconds start_{};
  std::vector<event> events_;
  bool is_closed_ = false;
};

}  // namespace troupe::durable::explorer
