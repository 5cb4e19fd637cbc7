// frame_batch: collects encoded objects into as few frames as their size allows. Knows nothing of
// sockets or of what the objects are.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include "codec/frame.hpp"

namespace troupe::actors {

class frame_batch {
 public:
  /// Small enough that a body holds fewer objects than a frame may (codec::frame_messages_max).
  static constexpr std::size_t body_bytes_goal = 256U << 10U;

  explicit frame_batch(codec::frame_kind kind) : kind_(kind) {}

  /// Append one whole object here, or a piece of several that is not much longer than
  /// body_bytes_goal; each call may return another body. What is appended must be smaller than
  /// codec::frame_body_bytes_max - body_bytes_goal.
  std::string& open() {
    if (bodies_.empty() || bodies_.back().size() >= body_bytes_goal) {
      full_bytes_ = bytes();
      bodies_.emplace_back();
    }
    return bodies_.back();
  }

  [[nodiscard]] std::size_t bytes() const {
    return bodies_.empty() ? 0 : full_bytes_ + bodies_.back().size();
  }

  /// Everything collected so far, as frames one after the other; empty when there is nothing.
  /// Once they have `bytes_goal`, further frames stay for the next call.
  [[nodiscard]] std::string take_frames(std::size_t bytes_goal = SIZE_MAX) {
    std::string frames;
    frames.reserve(std::min(bytes(), bytes_goal) + (bodies_.size() * codec::frame_header_bytes));
    std::size_t taken = 0;
    auto body = bodies_.begin();
    for (; body != bodies_.end() && taken < bytes_goal; ++body) {
      frames += codec::encode_frame_header(kind_, *body);
      frames += *body;
      taken += body->size();
    }
    bodies_.erase(bodies_.begin(), body);
    full_bytes_ = bodies_.empty() ? 0 : full_bytes_ - taken;
    return frames;
  }

  void clear() {
    bodies_.clear();
    full_bytes_ = 0;
  }

 private:
  codec::frame_kind kind_;
  std::vector<std::string> bodies_;
  std::size_t full_bytes_ = 0;  ///< of all bodies but the last
};

}  // namespace troupe::actors
