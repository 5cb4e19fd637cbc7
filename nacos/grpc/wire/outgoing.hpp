// outgoing: an encoded message for a client, and the queue of such messages. Independent of HTTP/2.
#pragma once

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <deque>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "nacos/grpc/wire/client_memory.hpp"

namespace troupe::grpc {

struct outgoing {
  std::string bytes;
  client_claim memory;
  std::chrono::steady_clock::time_point since;  ///< when it was queued
};

class outgoing_queue {
 public:
  void put(outgoing m) { waiting_.push_back(std::move(m)); }
  [[nodiscard]] bool is_empty() const { return waiting_.empty(); }
  [[nodiscard]] std::optional<std::chrono::steady_clock::time_point> waits_since() const {
    return waiting_.empty() ? std::nullopt : std::optional(waiting_.front().since);
  }

  /// Copies up to `room` bytes.
  std::size_t write_to(char* to, std::size_t room) {
    std::size_t written = 0;
    while (written < room && !waiting_.empty()) {
      const auto left = std::string_view(waiting_.front().bytes).substr(written_of_first_);
      const auto piece = left.substr(0, room - written);
      std::copy(piece.begin(), piece.end(), to + written);
      written += piece.size();
      written_of_first_ += piece.size();
      if (piece.size() == left.size()) drop_first();
    }
    return written;
  }

  /// Drops messages that have not been started. A partly written one must be completed.
  void drop_waiting() { waiting_.resize(written_of_first_ > 0 ? 1 : 0); }

 private:
  void drop_first() {
    waiting_.pop_front();
    written_of_first_ = 0;
  }

  std::deque<outgoing> waiting_;
  std::size_t written_of_first_ = 0;
};

}  // namespace troupe::grpc
