#include "durable/workflow/permit_turns.hpp"

#include "durable/api/define_actor.hpp"

namespace troupe::durable {

/// Each field is the key of a node.
struct permit_turn {
  std::string parent{};
  std::string previous{};
  std::string next{};
  std::string first{};  ///< the child whose turn it is; empty in a request
  TROUPE_NAMED_FIELDS(permit_turn, "troupe_permit_turn", "parent", parent, "previous", previous,
                      "next", next, "first", first)
};

namespace {

constexpr std::string_view permit_turns_table = "turns";
/// A key starts with the depth of its node: 1 for a type, 2 for a tenant, and 3 for a request.
constexpr const char* root_turn = "0";

}  // namespace

bool permit_turns::empty() const {
  return !limit_.get_row(permit_turns_table, root_turn);
}

void permit_turns::add(const std::string& type, std::string_view tenant,
                       const std::string& holder) {
  std::string parent = root_turn;
  for (const auto& node : {'1' + type, '2' + type + '/' + std::string(tenant), '3' + holder}) {
    if (!limit_.get_row(permit_turns_table, node)) append(parent, node);
    parent = node;
  }
}

bool permit_turns::remove(const std::string& holder) {
  auto node = '3' + holder;
  auto links = load(node);
  if (links.parent.empty()) return false;
  limit_.erase_row(permit_turns_table, node);
  while (links.next == node) {  // an only child takes its parent with it
    node = links.parent;
    links = load(node);
    limit_.erase_row(permit_turns_table, node);
  }
  if (node == root_turn) return true;
  set(links.previous, &permit_turn::next, links.next);
  set(links.next, &permit_turn::previous, links.previous);
  if (load(links.parent).first == node) set(links.parent, &permit_turn::first, links.next);
  return true;
}

std::string permit_turns::pop() {
  std::string node = root_turn;
  for (auto links = load(node); !links.first.empty();) {
    node = links.first;
    links = load(node);
    if (links.next != node) set(links.parent, &permit_turn::first, links.next);
  }
  auto holder = node.substr(1);
  remove(holder);
  return holder;
}

permit_turn permit_turns::load(const std::string& node) const {
  const auto row = limit_.get_row(permit_turns_table, node);
  return row ? decode_or_fail<permit_turn>("the queue of a limit", *row) : permit_turn{};
}

void permit_turns::set(const std::string& node, std::string permit_turn::* link,
                       const std::string& to) {
  auto links = load(node);
  links.*link = to;
  limit_.put_row(permit_turns_table, node, encode_value(links));
}

void permit_turns::append(const std::string& parent, const std::string& node) {
  permit_turn links{parent, node, node};
  if (const auto first = load(parent).first; first.empty()) {
    set(parent, &permit_turn::first, node);
  } else {
    links = {parent, load(first).previous, first};
    set(links.previous, &permit_turn::next, node);
    set(links.next, &permit_turn::previous, node);
  }
  limit_.put_row(permit_turns_table, node, encode_value(links));
}

}  // namespace troupe::durable
