#include "durable/workflow/permit_turns.hpp"

#include "durable/api/define_actor.hpp"
#include "durable/protocol_fields.hpp"

namespace troupe::durable {

/// Each text is the key of a node.
struct permit_turn {
  std::string parent{};
  std::string previous{};
  std::string next{};
  std::string first{};  ///< the child whose turn it is; empty in a request
  std::int64_t since_ms = 0;
  TROUPE_NAMED_FIELDS(permit_turn, "troupe_permit_turn", "parent", parent, "previous", previous,
                      "next", next, "first", first, "since_ms", since_ms)
};

namespace {

/// A key starts with the depth of its node: 1 for a type, 2 for a tenant, and 3 for a request.
constexpr const char* root_turn = "0";
/// Its children are the requests for retries.
constexpr const char* root_retry = "r";
/// The keys of its children start with it.
constexpr const char* root_arrival = "a";

}  // namespace

bool permit_turns::empty() const {
  return !limit_.get_row(permit_turns_table, root_arrival);
}

void permit_turns::add(const std::string& type, std::string_view tenant,
                       const std::string& holder) {
  std::string parent = root_turn;
  for (const auto& node : {'1' + type, '2' + type + '/' + std::string(tenant), '3' + holder}) {
    if (!limit_.get_row(permit_turns_table, node)) append(parent, node);
    parent = node;
  }
  append(root_arrival, root_arrival + holder);
  count(true);
}

void permit_turns::add_retry(const std::string& holder) {
  append(root_retry, '3' + holder);
  append(root_arrival, root_arrival + holder);
  count(true);
}

bool permit_turns::remove(const std::string& holder) {
  if (!unlink('3' + holder)) return false;
  unlink(root_arrival + holder);
  count(false);
  return true;
}

void permit_turns::count(bool is_added) {
  if (empty()) return limit_.erase_row(permit_turns_table, permit_waits_key);
  const auto row = limit_.get_row(permit_turns_table, permit_waits_key);
  auto waits = row ? decode_fields<waiting_requests>(*row).value() : waiting_requests{};
  is_added ? ++waits.count : --waits.count;
  waits.oldest_ms = static_cast<std::uint64_t>(load(load(root_arrival).first).since_ms);
  limit_.put_row(permit_turns_table, permit_waits_key, encode_fields(waits));
}

bool permit_turns::unlink(std::string node) {
  auto links = load(node);
  if (links.parent.empty()) return false;
  limit_.erase_row(permit_turns_table, node);
  while (links.next == node) {  // an only child takes its parent with it
    node = links.parent;
    links = load(node);
    limit_.erase_row(permit_turns_table, node);
  }
  if (links.parent.empty()) return true;
  set(links.previous, &permit_turn::next, links.next);
  set(links.next, &permit_turn::previous, links.previous);
  if (load(links.parent).first == node) set(links.parent, &permit_turn::first, links.next);
  return true;
}

std::string permit_turns::pop() {
  std::string node = limit_.get_row(permit_turns_table, root_retry) ? root_retry : root_turn;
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
  links.since_ms = limit_.now_ms();
  limit_.put_row(permit_turns_table, node, encode_value(links));
}

}  // namespace troupe::durable
