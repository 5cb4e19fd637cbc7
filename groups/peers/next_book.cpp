#include "groups/peers/next_book.hpp"

#include <algorithm>
#include <set>

#include "groups/address.hpp"

namespace troupe::groups {
namespace {

codec::member_record& record_of(codec::address_book& book, raft::node_id id) {
  return *std::find_if(book.begin(), book.end(), [id](const auto& m) { return m.id == id; });
}

}  // namespace

std::uint64_t time_of_addition(std::uint64_t clock_us, std::uint64_t last_known) {
  return std::max(clock_us, last_known + 1);
}

raft::expected<codec::address_book, std::string> book_after(
    const codec::membership_request& wanted, const std::vector<raft::node_id>& members,
    const peer_table& nodes, std::uint64_t clock_us) {
  auto book = nodes.book_of(members);
  for (const auto& c : wanted.changes) {
    const auto who = "node " + to_string(c.id);
    if (!c.address.empty() && !split_address(c.address)) {
      return raft::unexpected("address: '" + c.address + "' of " + who + " is not host:port");
    }
    if (c.kind == raft::change_kind::remove || c.kind == raft::change_kind::update) continue;
    auto& record = record_of(book, c.id);
    if (nodes.is_in_a_group(c.id) || (c.address.empty() && nodes.contains(c.id))) {
      if (c.address.empty() || c.address == record.address) continue;
      return raft::unexpected("address: " + who + " is known at " + record.address + ", not at " +
                              c.address);
    }
    if (c.address.empty()) {
      return raft::unexpected("address: " + who + " is unknown, give host:port");
    }
    // The peer table remembers removed nodes.
    record = {c.id, c.address, time_of_addition(clock_us, record.added)};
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
