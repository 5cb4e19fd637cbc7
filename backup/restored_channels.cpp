#include "backup/restored_channels.hpp"

#include <vector>

#include "backup/group_calls.hpp"
#include "groups/channels/channel_calls.hpp"

namespace troupe::groups {
namespace {

/// Empty if the group is not frozen.
std::string obstacle_to_thaw(const result& replied) {
  const auto reply = channel_reply_in(replied);
  if (reply) {
    return reply->summary && reply->summary->is_frozen ? "another restore has frozen it" : "";
  }
  const auto& why = reply.error();
  // It has been removed, or takes no messages.
  const bool is_exempt =
      why.code == error_code::unknown_group || why.reason == error_reason::unsupported;
  return is_exempt ? "" : "it has the saved state, but did not respond: " + why.message;
}

}  // namespace

std::map<std::string, std::string> thaw_restored(node& on, const restore_plan& plan,
                                                 const std::function<bool()>& is_stopped) {
  constexpr std::chrono::seconds patience{30};
  std::vector<group_request> thaws;
  thaws.reserve(plan.groups.size());
  for (const auto& group : plan.groups) {
    thaws.push_back({address_in(plan, group.name),
                     codec::encode_channel_command(codec::thaw_channels{group.at.value()})});
  }
  const auto results = call_each(on, request_kind::channel, thaws, patience, is_stopped);
  std::map<std::string, std::string> frozen;
  for (std::size_t i = 0; i < results.size(); ++i) {
    const auto why = obstacle_to_thaw(results[i]);
    if (why.empty()) continue;
    frozen[plan.groups[i].name] = "its messages wait until a restore of it has finished: " + why;
  }
  return frozen;
}

}  // namespace troupe::groups
