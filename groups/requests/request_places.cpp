#include "groups/requests/request_places.hpp"

namespace troupe::groups {

request_places::place request_places::take(const std::string& group, std::size_t bytes) {
  const std::lock_guard lock(guard_);
  const auto at = held_.try_emplace(group).first;
  auto& held = at->second;
  const auto fits = [&](std::uint64_t amount::* unit, std::uint64_t more) {
    const auto total = total_.*unit + more;
    return more == 0 || total <= limit_.*unit ||
           total + held.*unit <= limit_.*unit + reserve_.*unit;
  };
  if (!fits(&amount::requests, 1) || !fits(&amount::bytes, bytes)) {
    if (held.requests == 0) held_.erase(at);
    return nullptr;
  }
  for (auto* const sum : {&held, &total_}) {
    ++sum->requests;
    sum->bytes += bytes;
  }
  return {&*at, release{shared_from_this(), bytes}};
}

void request_places::release::operator()(std::pair<const std::string, amount>* group) const {
  const std::lock_guard lock(of->guard_);
  for (auto* const sum : {&group->second, &of->total_}) {
    --sum->requests;
    sum->bytes -= bytes;
  }
  if (group->second.requests == 0) of->held_.erase(of->held_.find(group->first));
}

}  // namespace troupe::groups
