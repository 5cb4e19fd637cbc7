// outgoing: an encoded message for a client, and the queue of such messages. Independent of HTTP/2.
#pragma once

#include <chrono>
#include <cstddef>
#include <list>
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
  std::string body{};                           ///< follows `bytes`; separate to avoid a copy

  [[nodiscard]] std::size_t size() const { return bytes.size() + body.size(); }
  /// The contiguous bytes from `offset` on.
  [[nodiscard]] std::string_view piece_at(std::size_t offset) const {
    if (offset < bytes.size()) return std::string_view(bytes).substr(offset);
    return std::string_view(body).substr(offset - bytes.size());
  }
};

class outgoing_queue {
 public:
  void put(outgoing m) { waiting_.push_back(std::move(m)); }
  [[nodiscard]] bool is_empty() const { return waiting_.empty(); }
  [[nodiscard]] std::optional<std::chrono::steady_clock::time_point> waits_since() const {
    return waiting_.empty() ? std::nullopt : std::optional(waiting_.front().since);
  }

  /// The number of unwritten bytes, but at most `bytes_max`.
  [[nodiscard]] std::size_t size_up_to(std::size_t bytes_max) const {
    std::size_t bytes = 0;
    for (const auto& m : waiting_) {
      bytes += m.size();
      if (bytes - written_of_first_ >= bytes_max) return bytes_max;
    }
    return bytes - written_of_first_;
  }

  /// Appends the next `count` bytes, which must be available.
  void write_to(std::string& to, std::size_t count) {
    while (count > 0) {
      const auto& first = waiting_.front();
      const auto piece = first.piece_at(written_of_first_).substr(0, count);
      to += piece;
      count -= piece.size();
      written_of_first_ += piece.size();
      if (written_of_first_ == first.size()) drop_first();
    }
  }

  /// Drops messages that have not been started. A partly written one must be completed.
  void drop_waiting() { waiting_.resize(written_of_first_ > 0 ? 1 : 0); }

 private:
  void drop_first() {
    waiting_.pop_front();
    written_of_first_ = 0;
  }

  std::list<outgoing> waiting_;  ///< most hold one message; a deque would allocate twice
  std::size_t written_of_first_ = 0;
};

}  // namespace troupe::grpc
