#include "actors/links/request_backlog.hpp"

#include <algorithm>
#include <ranges>
#include <span>
#include <utility>

namespace troupe::actors {

void request_backlog::add(std::vector<codec::request> requests, std::shared_ptr<reply_sink> sink) {
  frames_.push_back({std::move(requests), std::move(sink)});
}

bool request_backlog::serve(peer_service& service) {
  if (used_ >= turn_time) return false;
  while (!frames_.empty() && used_ < turn_time) {
    const auto start = std::chrono::steady_clock::now();
    auto& first = frames_.front();
    auto slice = first.take_slice();
    const auto sink = first.sink;
    if (first.served == first.requests.size()) frames_.pop_front();
    service.requests(std::move(slice), sink);
    used_ += std::chrono::steady_clock::now() - start;
  }
  return used_ >= turn_time;
}

std::vector<codec::request> request_backlog::frame::take_slice() {
  if (requests.size() <= slice_requests) return std::exchange(requests, {});
  const auto count = std::min(requests.size() - served, slice_requests);
  const auto slice = std::span(requests).subspan(std::exchange(served, served + count), count);
  return slice | std::views::as_rvalue | std::ranges::to<std::vector>();
}

}  // namespace troupe::actors
