#include "groups/tables/peer_names.hpp"

#include <charconv>

#include "groups/address.hpp"

namespace troupe::groups {
namespace {

/// None when the text is neither an id nor host:port.
std::optional<raft::node_id> parse_peer(const node_facts& facts, const std::string& text,
                                        bool& parsed) {
  std::uint64_t id = 0;
  const auto* end = text.data() + text.size();
  const auto [stop, failed] = std::from_chars(text.data(), end, id);
  if (failed == std::errc{} && stop == end && id > 0) {
    parsed = true;
    if (facts.nodes->contains(raft::node_id{id})) return raft::node_id{id};
    return std::nullopt;
  }
  parsed = split_address(text).has_value();
  for (const auto& [node, address] : facts.nodes->addresses()) {
    if (parsed && address == text) return node;
  }
  return std::nullopt;
}

}  // namespace

resolved_peer resolve(const node_facts& facts, const local_groups& groups, const std::string& group,
                      const std::string& text) {
  const auto entry = groups.find(group);
  if (!entry) {
    return {
        {error_code::unknown_group, "No corresponding Raft Group found : " + group, {}}, {}, {}};
  }
  bool parsed = false;
  const auto node = parse_peer(facts, text, parsed);
  if (!parsed) {
    return {{error_code::unparsable_peer, "Fail to parse peerId: " + text, {}}, {}, {}};
  }
  if (!node) {
    return {
        {error_code::unknown_peer, "Peer id not found: " + text + ", group: " + group, {}}, {}, {}};
  }
  return {{}, *node, entry->actor()};
}

}  // namespace troupe::groups
