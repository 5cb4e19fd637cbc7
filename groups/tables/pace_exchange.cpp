#include "groups/tables/pace_exchange.hpp"

#include <charconv>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace troupe::groups {
namespace {

/// The request is the sender's node ID and its limit in bytes per second, such as "2 3000000". For
/// 1 s, the limit holds for each group that has the sender as a member. The response is empty.
constexpr const char* pace_part = "#pace";
constexpr std::chrono::milliseconds pace_timeout{1000};

std::optional<std::uint64_t> decimal_in(std::string_view text) {
  std::uint64_t number = 0;
  const auto [end, failure] = std::from_chars(text.begin(), text.end(), number);
  if (failure != std::errc{} || end != text.end()) return std::nullopt;
  return number;
}

result hear_pace(tenant_pace& pace, std::string_view text, clock::time_point now) {
  const auto space = text.find(' ');
  const auto node = decimal_in(text.substr(0, space));
  const auto limit =
      space == std::string_view::npos ? std::nullopt : decimal_in(text.substr(space + 1));
  if (!node || !limit) {
    return raft::unexpected(
        error{error_code::invalid_argument, "expected a node ID and a limit, in decimal", {}});
  }
  pace.heard(raft::node_id{*node}, *limit, now);
  return response{};
}

}  // namespace

std::shared_ptr<tenant_pace> share_pace(neighbours& nodes, const node_parts& node,
                                        tenant_pace::load_meter load,
                                        std::function<clock::time_point()> now) {
  // A lost announcement needs no retry, because the next one follows soon.
  auto announce = [facts = node.facts, links = node.links](std::uint64_t limit,
                                                           clock::time_point at) {
    const raft::bytes text(to_string(facts->self) + ' ' + std::to_string(limit));
    for (const auto& [peer, address] : facts->nodes->addresses()) {
      if (peer == facts->self) continue;
      ask_part(*links, peer, pace_part, text, at, pace_timeout, [](const result&) {});
    }
  };
  auto pace = std::make_shared<tenant_pace>(std::move(load), std::move(announce));
  nodes.serve(pace_part,
              [pace, now = std::move(now)](const raft::bytes& text, const completion& done) {
                done(hear_pace(*pace, text.view(), now()));
              });
  return pace;
}

}  // namespace troupe::groups
