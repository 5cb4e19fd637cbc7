#include "http/access/password_attempts.hpp"

#include <algorithm>
#include <boost/asio/ip/address.hpp>

namespace troupe::http {

namespace {

/// A host with one IPv6 address usually has the whole /64.
std::string network_of(std::string_view address) {
  boost::system::error_code no_address;
  const auto ip = boost::asio::ip::make_address(std::string(address), no_address);
  if (no_address || !ip.is_v6()) return std::string(address);
  const auto bytes = ip.to_v6().to_bytes();
  return {bytes.begin(), bytes.begin() + bytes.size() / 2};
}

}  // namespace

bool attempts_by_name::has_room(const std::string& name, time_point now) const {
  const auto found = clear_at_.find(name);
  return found == clear_at_.end() ||
         found->second - now <= rate_.interval * (static_cast<int>(rate_.at_once) - 1);
}

void attempts_by_name::add(const std::string& name, time_point now) {
  if (clear_at_.size() >= names_max_ && !clear_at_.contains(name)) forget_some(now);
  auto& clear_at = clear_at_[name];
  clear_at = std::max(clear_at, now) + rate_.interval;
}

void attempts_by_name::take_back(const std::string& name) {
  const auto found = clear_at_.find(name);
  if (found != clear_at_.end()) found->second -= rate_.interval;
}

void attempts_by_name::forget_some(time_point now) {
  std::erase_if(clear_at_, [now](const auto& each) { return each.second <= now; });
  // Drop half at once, so that a flood of names does not cause a full scan for each.
  while (clear_at_.size() > names_max_ / 2) clear_at_.erase(clear_at_.begin());
}

password_attempts::password_attempts(const settings& s)
    : known_for_(s.known_for),
      names_max_(s.names_max),
      addresses_(s.of_address, s.names_max),
      users_(s.of_user, s.names_max),
      known_users_(s.of_address, s.names_max) {}

bool password_attempts::begin(std::string_view user, std::string_view address, time_point now) {
  const auto network = network_of(address);
  const std::string name(user);
  const auto both = network + ' ' + name;
  const std::lock_guard lock(guard_);
  const auto known = known_until_.find(both);
  if (known != known_until_.end() && now < known->second) {
    if (!known_users_.has_room(both, now)) return false;
    known_users_.add(both, now);
    return true;
  }
  if (!addresses_.has_room(network, now) || !users_.has_room(name, now)) return false;
  addresses_.add(network, now);
  users_.add(name, now);
  return true;
}

void password_attempts::succeeded(std::string_view user, std::string_view address, time_point now) {
  const auto network = network_of(address);
  const std::string name(user);
  const auto both = network + ' ' + name;
  const std::lock_guard lock(guard_);
  const auto known = known_until_.find(both);
  if (known != known_until_.end() && now < known->second) {
    known_users_.take_back(both);
  } else {
    addresses_.take_back(network);
    users_.take_back(name);
  }
  if (known_until_.size() >= names_max_ && known == known_until_.end()) {
    known_until_.erase(known_until_.begin());
  }
  known_until_[both] = now + known_for_;
}

}  // namespace troupe::http
