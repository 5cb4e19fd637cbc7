#include "apps/ctl/membership.hpp"

#include <algorithm>
#include <array>
#include <charconv>

#include "server/options_values.hpp"

namespace troupe::apps {
namespace {

using nlohmann::json;

struct spelling {
  std::string_view name;
  member_op op;
  bool voter;
};

constexpr std::array spellings{
    spelling{"add", member_op::add, false}, spelling{"add-voter", member_op::add, true},
    spelling{"promote", member_op::promote, false}, spelling{"demote", member_op::demote, false},
    spelling{"remove", member_op::remove, false}};

std::string_view name_of(member_op op) {
  switch (op) {
    case member_op::add:
      return "add";
    case member_op::promote:
      return "promote";
    case member_op::demote:
      return "demote";
    case member_op::remove:
      return "remove";
  }
  return "";
}

}  // namespace

raft::expected<member_change, std::string> parse_member_change(std::string_view text) {
  const auto refuse = [text](const std::string& reason) {
    return raft::unexpected<std::string>("\"" + std::string(text) + "\" " + reason);
  };
  const auto colon = text.find(':');
  const auto name = text.substr(0, colon);
  const auto* const known = std::find_if(spellings.begin(), spellings.end(),
                                         [name](const auto& s) { return s.name == name; });
  if (colon == std::string_view::npos || known == spellings.end()) {
    return refuse(
        "must be add:ID@HOST:PORT, add-voter:ID@HOST:PORT, promote:ID, demote:ID or "
        "remove:ID");
  }
  const auto rest = text.substr(colon + 1);
  const auto at = rest.find('@');
  const auto digits = rest.substr(0, at);
  member_change change{known->op, 0, {}, known->voter};
  const auto [end, failed] =
      std::from_chars(digits.data(), digits.data() + digits.size(), change.id);
  const bool is_number = failed == std::errc{} && end == digits.data() + digits.size();
  if (!is_number || change.id == 0 || change.id > node_id_max) {
    return refuse("has an invalid id: must be a whole number from 1 to " +
                  std::to_string(node_id_max));
  }
  const bool has_address = at != std::string_view::npos && at + 1 < rest.size();
  if (change.op == member_op::add && !has_address) {
    return refuse("needs a peer address: add:ID@HOST:PORT");
  }
  if (change.op != member_op::add && at != std::string_view::npos) {
    return refuse("takes no address");
  }
  if (has_address) change.address = rest.substr(at + 1);
  return change;
}

std::string to_text(const member_change& change) {
  std::string text(name_of(change.op));
  if (change.voter) text += "-voter";
  text += ":" + std::to_string(change.id);
  if (!change.address.empty()) text += "@" + change.address;
  return text;
}

json body_of(const member_changes& changes, const std::string& transition) {
  auto elements = json::array();
  for (const auto& change : changes) {
    json element{{"op", name_of(change.op)}, {"id", change.id}};
    if (change.op == member_op::add) element["address"] = change.address;
    if (change.voter) element["voter"] = true;
    elements.push_back(std::move(element));
  }
  json body{{"changes", std::move(elements)}};
  if (!transition.empty()) body["transition"] = transition;
  return body;
}

bool is_worth_another_try(const failure& failed) {
  return failed.may_pass || failed.exit_code == exit_outcome_unknown ||
         failed.code == "change_pending" || failed.code == "not_caught_up";
}

}  // namespace troupe::apps
