// cut_rules: which groups a backup must save at one moment, because they may send messages to each
// other, and whether their pinned states fit together. Pure: independent of how they are pinned.
// See docs/internals/backup.md.
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "actors/channels/channel_check.hpp"
#include "codec/backup_format.hpp"

namespace troupe::groups {

/// Of the warning about all channels, among those about groups. No group has such a name.
inline constexpr std::string_view channels_note_name = "(channels)";
inline constexpr std::string_view uncut_warning =
    "the groups could not be saved together, so a restore may lose or repeat their messages";

/// Whether the selection can have both ends of a channel. `apps` are those of its head.
bool may_have_peers(const std::vector<std::string>& selection,
                    const std::vector<codec::backup_app>& apps);

/// All but the shards of apps with several, which come before them in the head.
std::vector<std::string> groups_in_cut(const codec::backup_head& head);

/// Why a restore may lose or repeat a group's messages, by group.
using channel_doubts = std::map<std::string, std::string>;

/// `broken` is the result of actors::check_channels(). `gone` has the tenants that were removed
/// between the listing and their pin. Such a tenant may have passed on a message that its sender,
/// pinned earlier, would get back.
channel_doubts doubts_about(std::span<const actors::saved_channels> saved,
                            std::span<const actors::broken_channel> broken,
                            const std::map<std::string, codec::tenant_id>& gone);

/// The groups with channels that an unfinished restore has frozen. Their peers may be of another
/// history, and another attempt changes nothing about that.
channel_doubts frozen_among(std::span<const actors::saved_channels> saved);

}  // namespace troupe::groups
