#include "groups/peers/next_book.hpp"

#include <algorithm>
#include <set>

#include "codec/same_address.hpp"
#include "groups/address.hpp"

namespace troupe::groups {
namespace {

codec::member_record& record_of(codec::address_book& book, raft::node_id id) {
  return *std::find_if(book.begin(), book.end(), [id](const auto& m) { return m.id == id; });
}

std::string address_in_use(const std::string& address, raft::node_id owner,
                           const std::string& as_known) {
  const auto id = to_string(owner);
  return "address: " + address + " is the address of node " + id +
         (address == as_known ? "" : " (" + as_known + ")") +
         "; give each node its own, or run troupectl member replace " + id +
         " if that node lost its data";
}

}  // namespace

std::string address_objection(raft::node_id id, const std::string& address, const peer_table& nodes,
                              const std::vector<raft::node_id>& leaving) {
  const auto at = split_address(address);
  if (!at || std::stoul(at->port) == 0) {
    return "address: '" + address + "' of node " + to_string(id) + " is not host:port";
  }
  for (const auto& [other, its] : nodes.addresses()) {
    if (other == id || !codec::is_same_address(address, its)) continue;
    if (nodes.is_in_a_group(other) && std::ranges::count(leaving, other) == 0) {
      return address_in_use(address, other, its);
    }
  }
  return {};
}

std::uint64_t time_of_addition(std::uint64_t clock_us, std::uint64_t last_known) {
  return std::max(clock_us, last_known + 1);
}

raft::expected<codec::address_book, std::string> book_after(
    const codec::membership_request& wanted, const std::vector<raft::node_id>& members,
    const peer_table& nodes, std::uint64_t clock_us) {
  auto book = nodes.book_of(members);
  std::vector<raft::node_id> leaving;
  for (const auto& c : wanted.changes) {
    if (c.kind == raft::change_kind::remove) leaving.push_back(c.id);
  }
  codec::address_book added;
  for (const auto& c : wanted.changes) {
    const auto who = "node " + to_string(c.id);
    if (c.kind == raft::change_kind::remove || c.kind == raft::change_kind::update) continue;
    auto& record = record_of(book, c.id);
    if (nodes.is_in_a_group(c.id) || (c.address.empty() && nodes.contains(c.id))) {
      if (c.address.empty() || codec::is_same_address(c.address, record.address)) continue;
      return raft::unexpected("address: " + who + " is known at " + record.address + ", not at " +
                              c.address);
    }
    if (c.address.empty()) {
      return raft::unexpected("address: " + who + " is unknown, give host:port");
    }
    if (auto why = address_objection(c.id, c.address, nodes, leaving); !why.empty()) {
      return raft::unexpected(std::move(why));
    }
    for (const auto& other : added) {
      if (other.id == c.id || !codec::is_same_address(c.address, other.address)) continue;
      return raft::unexpected("address: " + c.address + " is given for both " + who + " and node " +
                              to_string(other.id));
    }
    // The peer table remembers removed nodes.
    record = {c.id, c.address, time_of_addition(clock_us, record.added)};
    added.push_back(record);
  }
  return book;
}

void mark_to_vote(codec::address_book& book, const std::vector<raft::node_id>& learners) {
  // A reader that treats this as a member's record ignores the empty address.
  for (const auto id : learners) book.push_back({id, {}, 0});
}

std::vector<raft::node_id> marked_to_vote(const codec::address_book& book) {
  std::vector<raft::node_id> marked;
  std::set<raft::node_id> seen;
  for (const auto& record : book) {
    if (!tells_birth(record) && !seen.insert(record.id).second) marked.push_back(record.id);
  }
  return marked;
}

void tell_births(codec::address_book& book, const peer_table& nodes, raft::node_id self,
                 std::uint64_t birth) {
  auto known = nodes.remembered();
  known[self].birth = birth;
  for (const auto& record : codec::address_book(book)) {
    const auto node = known.find(record.id);
    const bool is_identified = node != known.end() && node->second.birth != 0;
    // A node that was just re-added has not connected yet.
    if (is_identified && !record.address.empty() && node->second.added == record.added) {
      book.push_back({record.id, {}, node->second.birth});
    }
  }
}

codec::address_book as_read_by(codec::address_book book, raft::node_id self, std::uint64_t birth) {
  const bool is_of_this_life = std::any_of(book.begin(), book.end(), [&](const auto& record) {
    return tells_birth(record) && record.id == self && record.added == birth;
  });
  if (!is_of_this_life) std::erase_if(book, tells_birth);
  return book;
}

}  // namespace troupe::groups
