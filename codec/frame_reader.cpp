#include "codec/frame_reader.hpp"

#include <algorithm>
#include <utility>

namespace troupe::codec {
namespace {

std::string_view take_front(std::string_view& from, std::size_t bytes_max) {
  const auto taken = from.substr(0, bytes_max);
  from.remove_prefix(taken.size());
  return taken;
}

/// Takes memory for at most twice what has arrived, and for no more than the whole body.
void append_to_body(std::string& body, std::string_view part, std::size_t whole_bytes) {
  if (const auto needed = body.size() + part.size(); needed > body.capacity()) {
    std::string larger;  // body.reserve() may round up to twice the old capacity
    larger.reserve(std::min(2 * needed, whole_bytes));
    body.swap(larger.append(body));
  }
  body.append(part);
}

}  // namespace

bool frame_reader::take_header(std::string_view& received) {
  header_.append(take_front(received, frame_header_bytes - header_.size()));
  if (header_.size() < frame_header_bytes) return false;
  const auto header = decode_frame_header(header_);
  header_.clear();
  if (header) {
    arrived_.push_back({*header, {}});
  } else {
    malformed_ = header.error();
  }
  return header.has_value();
}

void frame_reader::append(std::string_view received) {
  while (!received.empty() && !malformed_) {
    const bool needs_header = arrived_.empty() || arrived_.back().is_whole();
    if (needs_header && !take_header(received)) return;
    auto& last = arrived_.back();
    const std::size_t whole_bytes = last.header.body_bytes;
    append_to_body(last.body, take_front(received, whole_bytes - last.body.size()), whole_bytes);
  }
}

raft::expected<std::optional<frame>, decode_error> frame_reader::next(std::size_t body_bytes_max) {
  if (arrived_.empty()) {
    if (malformed_) return raft::unexpected(*malformed_);
    return std::optional<frame>();
  }
  auto& first = arrived_.front();
  if (first.header.body_bytes > body_bytes_max) {
    return raft::unexpected(
        decode_error{"frame body length: " + std::to_string(first.header.body_bytes) +
                     ", at most " + std::to_string(body_bytes_max) + " allowed here"});
  }
  if (!first.is_whole()) return std::optional<frame>();
  if (!frame_body_matches(first.header, first.body)) {
    return raft::unexpected(decode_error{"frame checksum: does not match"});
  }
  frame whole{first.header.kind, raft::bytes(std::move(first.body))};
  arrived_.pop_front();
  return std::optional(std::move(whole));
}

}  // namespace troupe::codec
