#include "actors/links/link_queue.hpp"

namespace troupe::actors {

bool link_queue::make_room(raft::group_id group) {
  while (bytes() >= bytes_max_) {
    const auto largest = held_.gives_way_to(group);
    if (!largest) return false;
    auto& line = lines_.at(*largest);
    const auto id = line.back().id;
    held_.remove(*largest, line.back().bytes.size());
    line.pop_back();
    if (line.empty()) lines_.erase(*largest);
    dropped_(*largest, id);
  }
  return true;
}

void link_queue::hold(raft::group_id group, item waiting) {
  const auto size = waiting.bytes.size();
  lines_[group].push_back(std::move(waiting));
  held_.add(group, size);
}

std::string link_queue::take_frames() {
  while (!lines_.empty() && ready_.bytes() < portion_bytes) {
    auto line = lines_.upper_bound(served_);
    if (line == lines_.end()) line = lines_.begin();
    auto& [group, items] = *line;
    served_ = group;
    auto& next = items.front().bytes;
    const auto size = next.size();
    if (auto& body = ready_.open(); body.empty()) {
      body = std::move(next);
    } else {
      body += next;
    }
    held_.remove(group, size);
    items.pop_front();
    if (items.empty()) lines_.erase(line);
  }
  return ready_.take_frames();
}

void link_queue::clear() {
  ready_.clear();
  lines_.clear();
  held_ = {};
}

}  // namespace troupe::actors
