#include "groups/peers/peer_table.hpp"

#include <algorithm>
#include <utility>

#include "codec/group_name.hpp"

namespace troupe::groups {

using raft::node_id;

peer_table::peer_table(const std::map<node_id, std::string>& configured,
                       codec::known_nodes remembered, node_id self,
                       std::chrono::milliseconds timeout)
    : self_(self), nodes_(std::move(remembered)), processes_(self, timeout.count()) {
  for (const auto& [id, address] : configured) nodes_[id].address = address;
}

void peer_table::on_change(std::function<void()> stored, std::function<void()> contact) {
  std::lock_guard lock(guard_);
  on_stored_ = std::move(stored);
  on_contact_ = std::move(contact);
}

void peer_table::notify(const std::function<void()>& listener) const {
  std::unique_lock lock(guard_);
  const auto tell = listener;
  lock.unlock();
  if (tell) tell();
}

std::string peer_table::address_of(node_id n) const {
  std::lock_guard lock(guard_);
  const auto found = nodes_.find(n);
  return found == nodes_.end() ? std::string{} : found->second.address;
}

bool peer_table::contains(node_id n) const {
  std::lock_guard lock(guard_);
  const auto found = nodes_.find(n);
  return found != nodes_.end() && !found->second.removed;
}

bool peer_table::is_in_a_group(node_id n) const {
  std::lock_guard lock(guard_);
  const auto found = nodes_.find(n);
  if (found == nodes_.end() || found->second.removed) return false;
  return found->second.added != 0 || has_group(n);
}

std::map<node_id, std::string> peer_table::addresses() const {
  std::lock_guard lock(guard_);
  std::map<node_id, std::string> all;
  for (const auto& [id, node] : nodes_) {
    if (!node.removed) all.emplace(id, node.address);
  }
  return all;
}

codec::known_nodes peer_table::remembered() const {
  std::lock_guard lock(guard_);
  return nodes_;
}

codec::address_book peer_table::book_of(const std::vector<node_id>& members) const {
  std::lock_guard lock(guard_);
  codec::address_book book;
  for (const auto id : members) {
    const auto found = nodes_.find(id);
    if (found == nodes_.end()) {
      book.push_back({id, {}, 0});
    } else {
      book.push_back({id, found->second.address, found->second.added});
    }
  }
  return book;
}

bool peer_table::has_group(node_id n) const {
  return is_in_groups(n, source_ == node_source::directory_only);
}

/// The group's word counts over our own: whom we met first may have been the successor of a lost
/// disk.
bool peer_table::learn_birth(const codec::address_book& in, const codec::member_record& told) {
  const auto added =
      std::find_if(in.begin(), in.end(), [&](const auto& record) { return record.id == told.id; });
  const auto node = nodes_.find(told.id);
  const bool is_news = node != nodes_.end() && node->second.birth != told.added &&
                       node->second.added == added->added;
  if (is_news) node->second.birth = told.added;
  return is_news;
}

bool peer_table::learn(const codec::member_record& record) {
  auto [at, is_new] = nodes_.try_emplace(record.id);
  auto& node = at->second;
  if (is_new || record.added > node.added) {
    // Added again: whatever data directory it had before counts for nothing.
    node = {record.address.empty() ? node.address : record.address, record.added, 0, false};
    std::erase_if(rejections_, [&](const auto& each) {
      const auto& old = each.second;
      const bool is_for_membership =
          old.reason == rejection_reason::not_member || old.reason == rejection_reason::lost_data;
      return old.peer == record.id && !old.is_by_peer && is_for_membership;
    });
    return true;
  }
  const bool is_back = std::exchange(node.removed, false);
  const bool was_unknown = node.address.empty() && !record.address.empty();
  if (was_unknown) node.address = record.address;
  return is_back || was_unknown;
}

void peer_table::learn_of(const codec::address_book& book) {
  bool is_news = false;
  {
    std::lock_guard lock(guard_);
    for (const auto& record : book) {
      const bool is_new = tells_birth(record) ? learn_birth(book, record) : learn(record);
      is_news = is_new || is_news;
    }
  }
  if (is_news) notify(on_stored_);
}

void peer_table::learn_of(const codec::address_book& book, raft::group_id group) {
  if (may_add_nodes(group)) learn_of(book);
}

void peer_table::follow(raft::group_id group, const raft::configuration& peers) {
  const bool may_add = may_add_nodes(group);
  bool is_news = false;
  {
    const std::lock_guard lock(guard_);
    const auto before = set_configuration(group, peers);
    if (may_add) {
      for (const auto id : peers.members()) is_news = learn({id, {}, 0}) || is_news;
    }
    // A group on every node may have added a former member before the directory was loaded.
    const bool may_drop = may_add || !founding_of(group).is_shard;
    for (const auto id : before) {
      if (!may_drop || peers.contains(id) || has_group(id)) continue;
      nodes_[id].removed = true;
      is_news = true;
    }
  }
  if (is_news) notify(on_stored_);
}

void peer_table::set_source(node_source source) {
  const std::lock_guard lock(guard_);
  source_ = source;
}

/// The configuration of a shard may be long out of date.
bool peer_table::may_add_nodes(raft::group_id group) const {
  const std::lock_guard lock(guard_);
  return group == codec::directory_group || source_ == node_source::all_groups ||
         (source_ == node_source::unknown && !founding_of(group).is_shard);
}

std::optional<rejection_reason> peer_table::meet(node_id n, std::uint64_t birth,
                                                 const std::string& address) {
  bool is_first = false;
  {
    std::lock_guard lock(guard_);
    if (const auto rejected = check_membership(n, birth, nodes_)) return rejected;
    is_first = std::exchange(nodes_.at(n).birth, birth) != birth;
    // An operator has added it again with the data that a rescue gave up.
    if (is_first) std::erase(rescues_.made.given_up, codec::node_storage{n, birth});
  }
  if (is_first) notify(on_stored_);
  move(n, address);
  return std::nullopt;
}

void peer_table::move(node_id n, const std::string& address) {
  {
    std::lock_guard lock(guard_);
    const auto node = nodes_.find(n);
    if (node == nodes_.end() || node->second.removed || n == self_ || address.empty()) return;
    if (std::exchange(node->second.address, address) == address) return;
  }
  notify(on_stored_);
}

bool peer_table::agreed(codec::group_level level, const codec::lineage& lineage) {
  const std::lock_guard lock(guard_);
  cluster_.level = std::max(cluster_.level, level);
  const auto before = cluster_.id();
  if (!lineage.is_none()) cluster_.lineages.emplace(lineage.group, lineage.number);
  return cluster_.id() != before;
}

codec::group_level peer_table::agreed() const {
  const std::lock_guard lock(guard_);
  return cluster_.level;
}

codec::lineage peer_table::cluster_id() const {
  const std::lock_guard lock(guard_);
  return cluster_.id();
}

void peer_table::forget(raft::group_id group) {
  {
    const std::lock_guard lock(guard_);
    cluster_.lineages.erase(group);
    forget_replica(group);
  }
  notify(on_stored_);
}

std::string node_names(const std::vector<raft::node_id>& nodes) {
  std::string names;
  for (const auto id : nodes) names += (names.empty() ? "node " : ", node ") + to_string(id);
  return names;
}

}  // namespace troupe::groups
