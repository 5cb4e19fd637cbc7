#include "durable/testing/simulated_directory.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

#include "codec/group_name.hpp"

namespace troupe::durable {

std::string simulated_directory::listing::address() const {
  return codec::kind_named_by(name).empty() ? name : codec::exact_group_name(name, id);
}

std::uint32_t simulated_directory::insert(listing added) {
  const auto group = size();
  by_name_.emplace(added.name, group);
  groups_.push_back(group);
  listings_.push_back(std::move(added));
  return group;
}

std::uint32_t simulated_directory::add(std::string name) {
  const bool is_fixed = codec::kind_named_by(name).empty();
  const auto id = is_fixed ? codec::group_id_of(name) : raft::group_id{++last_tenant_};
  return insert({std::move(name), id});
}

std::uint32_t simulated_directory::create(std::string name, std::string key,
                                          std::optional<codec::tenant_id> tenant) {
  const auto low = tenant ? std::to_underlying(*tenant) : last_tenant_ + 1;
  const auto high = tenant ? std::uint64_t{size() + 1} << 32U : 0;
  last_tenant_ = std::max(last_tenant_, low);
  return insert({.name = std::move(name),
                 .id = raft::group_id{high | low},
                 .created_at = ++last_,
                 .removal_before = last_removal(),
                 .creation_key = std::move(key)});
}

void simulated_directory::remove(std::uint32_t group) {
  listings_[group].removed_at = removals_.emplace_back(++last_);
  std::erase(groups_, group);
}

void simulated_directory::start_over() {
  first_ = last_;
  removals_.clear();
  for (auto& listed : listings_) listed.removal_before = 0;
}

std::optional<std::uint32_t> simulated_directory::find(std::string_view name, position view) const {
  const auto [plain, id] = codec::split_exact_name(name);
  const auto [first, end] = by_name_.equal_range(plain);
  for (auto found = first; found != end; ++found) {
    const auto group = found->second;
    if (has(group, view) && (id.is_none() || id == at(group).id)) return group;
  }
  return std::nullopt;
}

std::uint64_t simulated_directory::last_removal(position view) const {
  const auto after = std::ranges::upper_bound(removals_, view);
  return after == removals_.begin() ? 0 : *std::prev(after) - first_;
}

}  // namespace troupe::durable
