#include "backup/rules/renamed_backup.hpp"

#include <algorithm>
#include <utility>

#include "codec/channel_rows.hpp"
#include "codec/group_name.hpp"
#include "persistence/database/state_keys.hpp"
#include "persistence/session_keys.hpp"

namespace troupe::groups {
namespace {

std::string objection_to_name(const codec::backup_head& head, const std::string& group,
                              const std::string& new_name) {
  const std::string app(codec::app_of_shard(group));
  const bool is_of_kind = codec::is_of_kind(head.apps, group);
  if (is_of_kind && app == group) return group + " is a kind; name one of its groups";
  const auto saved = std::ranges::find(head.apps, app, &codec::backup_app::name);
  if (saved != head.apps.end() && !is_of_kind) {
    return app + " is an app, whose actors and messages depend on its name";
  }
  if (saved != head.apps.end() && saved->has_tenants) {
    return group + " is a tenant of an app, and its name is part of its actors' keys. To keep " +
           "the current data, restore it under its own name into another cluster";
  }
  if (std::ranges::count(head.groups, group) == 0) return "the backup has no group " + group;
  if (new_name == group) return "the new name is the same as the old one";
  if (is_of_kind ? codec::kind_named_by(new_name) == app : codec::is_valid_group_name(new_name)) {
    return {};
  }
  return "the new name must be " +
         (is_of_kind ? app + ":KEY, with a key of 1 to 128 letters, digits, '.', '_' or '-'"
                     : std::string("that of another fixed group"));
}

}  // namespace

renamed_backup::renamed_backup(codec::backup_reader::source from, std::string group,
                               std::string new_name)
    : original_(std::move(from)), group_(std::move(group)), new_name_(std::move(new_name)) {}

std::string renamed_backup::begin() {
  auto head = original_.begin();
  if (!head) return head.error();
  if (auto why = objection_to_name(*head, group_, new_name_); !why.empty()) return why;
  head->groups = {new_name_};
  head->unregistered.clear();
  std::erase_if(head->apps,
                [&](const auto& app) { return app.name != codec::app_of_shard(group_); });
  for (auto& kind : head->apps) kind.is_partial = true;
  unread_ = writer_.begin(*head);
  return {};
}

std::string renamed_backup::read(std::size_t bytes) {
  while (unread_.empty() && !has_ended_ && failure_.empty()) unread_ = next_frames();
  auto piece = unread_.substr(0, bytes);
  unread_.erase(0, piece.size());
  return piece;
}

std::string renamed_backup::next_frames() {
  if (is_in_group_) {
    std::string records;
    const auto more = original_.next_records([&](const codec::backup_record& r) {
      const bool is_own = r.space == static_cast<char>(persistence::state_space::own);
      if (is_own && (persistence::is_session_key(r.key) || codec::is_channel_key(r.key))) return;
      sum_.add(r);
      codec::append_record(records, r);
    });
    if (!more) failure_ = more.error();
    if (!more || *more) return !more || records.empty() ? std::string() : writer_.records(records);
    is_in_group_ = false;
    return writer_.end_group(sum_.records(), sum_.hash());
  }
  const auto next = original_.next_group();
  if (!next) {
    failure_ = next.error();
    return {};
  }
  has_ended_ = !*next;
  if (has_ended_) return writer_.end();
  if ((*next)->name != group_) return {};
  if ((*next)->index.is_none()) {
    failure_ = "the backup has no data of " + group_ + ": it was removed, or could not be saved";
    return {};
  }
  is_in_group_ = true;
  return writer_.begin_group(
      {new_name_, (*next)->index, (*next)->term, (*next)->id, true, (*next)->limits});
}

}  // namespace troupe::groups
