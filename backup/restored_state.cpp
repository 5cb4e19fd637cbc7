#include "backup/restored_state.hpp"

#include <algorithm>
#include <optional>
#include <utility>
#include <vector>

#include "backup/restored_data.hpp"
#include "codec/channel_rows.hpp"
#include "codec/feature.hpp"
#include "persistence/database/cluster_records.hpp"
#include "persistence/database/snapshot_tables.hpp"
#include "persistence/database/state_keys.hpp"
#include "persistence/group_agreement.hpp"

namespace troupe::groups {
namespace {

using persistence::status;

bool is_in_space(const codec::backup_record& r, persistence::state_space space) {
  return r.space == static_cast<char>(space);
}

bool belongs_in_backups(const codec::backup_record& r) {
  return is_in_space(r, persistence::state_space::data) ||
         is_in_space(r, persistence::state_space::own);
}

/// Until `visit` returns false. False if the group has applied nothing here.
raft::expected<bool, error> visit_local_records(
    const state_copies& states, raft::group_id group,
    const std::function<bool(const codec::backup_record&)>& visit) {
  const auto state = states.pin(group);
  if (!state) return raft::unexpected(state.error());
  if (!state->records) return false;
  state->records->scan({}, {}, [&](std::string_view key, std::string_view value) {
    const codec::backup_record r{key.front(), key.substr(1), value};
    return !belongs_in_backups(r) || visit(r);
  });
  const auto read = state->records->read_status();
  if (read.ok()) return true;
  return raft::unexpected(error{error_code::storage_failed, read.message(), {}});
}

struct kept_record {
  char space = 0;
  std::string key;
  std::string value;

  [[nodiscard]] codec::backup_record view() const { return {space, key, value}; }
};

bool sorts_before(const codec::backup_record& one, const codec::backup_record& other) {
  return std::pair(one.space, one.key) < std::pair(other.space, other.key);
}

bool is_dependent(const codec::backup_record& r,
                  const std::optional<persistence::dependent_keys>& keys) {
  const auto is_start = [&r](const std::string& prefix) { return r.key.starts_with(prefix); };
  return keys && is_in_space(r, persistence::state_space::data) &&
         (is_start(keys->prefix) || std::ranges::any_of(keys->data_prefixes, is_start));
}

/// The group's cluster records, except for those that go into `dependent`.
raft::expected<std::vector<kept_record>, std::string> cluster_records_of(
    const state_copies& states, raft::group_id group, persistence::rows_by_key& dependent) {
  const auto keys = persistence::dependent_keys_of(group);
  std::vector<kept_record> kept;
  const auto has_state = visit_local_records(states, group, [&](const codec::backup_record& r) {
    if (is_dependent(r, keys)) {
      dependent.emplace(r.key, r.value);
    } else if (persistence::tells_of_cluster(group, r)) {
      kept.push_back({r.space, std::string(r.key), std::string(r.value)});
    }
    return true;
  });
  if (has_state && *has_state) return kept;
  return raft::unexpected(has_state ? "it has applied nothing yet" : has_state.error().message);
}

/// Reads no other rows, so that it is quick. False also if they cannot be read.
bool still_has_rows(const state_copies& states, raft::group_id group,
                    const persistence::dependent_keys& keys, const persistence::rows_by_key& rows) {
  const auto state = states.pin(group);
  if (!state || !state->records) return false;
  auto prefixes = keys.data_prefixes;
  prefixes.push_back(keys.prefix);
  persistence::rows_by_key found;
  for (const auto& prefix : prefixes) {
    state->records->scan(static_cast<char>(persistence::state_space::data) + prefix, {},
                         [&found](std::string_view key, std::string_view value) {
                           found.emplace(key.substr(1), value);
                           return true;
                         });
  }
  return state->records->read_status().ok() && found == rows;
}

codec::group_level level_in(const std::vector<kept_record>& kept) {
  for (const auto& r : kept) {
    if (r.key == persistence::agreement_key) {
      const auto agreed = codec::decode_agreement(r.value);
      return agreed ? agreed->level : codec::group_level::level_0;
    }
  }
  return codec::group_level::level_0;
}

/// A removal that has closed the old state has settled only that state's channels.
void reset_channel_control(std::vector<kept_record>& kept, const wanted_state& wanted) {
  constexpr char own = static_cast<char>(persistence::state_space::own);
  auto found = std::ranges::find_if(
      kept, [](const auto& r) { return r.space == own && r.key == codec::channel_control_key; });
  if (found == kept.end() && !wanted.is_frozen) return;
  if (found == kept.end()) {
    found = kept.insert(found, {own, std::string(codec::channel_control_key), {}});
  }
  const auto stored = codec::decode_channel_control(found->value);
  auto control = stored ? *stored : codec::channel_control{};
  control.is_closing = false;
  control.is_frozen = wanted.is_frozen;
  control.restore = wanted.at.value();
  found->value = codec::encode_row(control);
}

/// Reads a prepared snapshot back. These files become the state at the restored index, the only
/// point at which no client can have written yet.
status verify_prepared(const std::string& path, const codec::content_sum& saved) {
  auto all = persistence::snapshot_records::open(path);
  if (!all) return all.error();
  codec::content_sum found;
  for (;;) {
    const auto next = (*all)->next();
    if (!next) return next.error();
    if (!*next) break;
    if (!persistence::tells_of_cluster((*all)->manifest().group, **next)) found.add(**next);
  }
  if (found.hash() == saved.hash() && found.records() == saved.records()) return {};
  return {persistence::status_code::corrupt, path + " does not have the backup's hash"};
}

/// Merges the backup's records with the cluster's own, in key order.
class mixed_snapshot {
 public:
  mixed_snapshot(persistence::snapshot_maker& to, raft::group_id group,
                 std::vector<kept_record> kept)
      : to_(to), group_(group), kept_(std::move(kept)) {
    std::ranges::sort(kept_, sorts_before, &kept_record::view);
  }

  void put(const codec::backup_record& r) {
    for (; next_ < kept_.size() && sorts_before(kept_[next_].view(), r); ++next_) {
      write_kept(kept_[next_].view());
    }
    sum_.add(r);
    write(r);
  }
  status finish() {
    for (; next_ < kept_.size(); ++next_) {
      write_kept(kept_[next_].view());
    }
    return failed_.ok() ? to_.finish() : failed_;
  }
  [[nodiscard]] bool is_sound() const { return failed_.ok(); }
  /// Without the cluster records.
  [[nodiscard]] const codec::content_sum& sum() const { return sum_; }

 private:
  void write_kept(const codec::backup_record& r) {
    if (!persistence::tells_of_cluster(group_, r)) sum_.add(r);
    write(r);
  }

  void write(const codec::backup_record& r) {
    if (failed_.ok()) {
      failed_ = to_.put(r);
    }
  }

  persistence::snapshot_maker& to_;
  const raft::group_id group_;
  std::vector<kept_record> kept_;
  std::size_t next_ = 0;
  codec::content_sum sum_;
  status failed_;
};

}  // namespace

raft::expected<bool, error> has_own_data(const state_copies& states, raft::group_id group) {
  bool has_data = false;
  const auto read = visit_local_records(states, group, [&](const codec::backup_record& r) {
    has_data =
        is_in_space(r, persistence::state_space::data) && !persistence::tells_of_cluster(group, r);
    return !has_data;
  });
  if (!read) return raft::unexpected(read.error());
  return has_data && !states.is_unused(group);
}

raft::expected<bool, std::string> examine_state(const codec::backup_group& saved,
                                                codec::backup_reader& from) {
  // Far below what a replica accepts, and far above what any cluster reaches.
  constexpr std::uint64_t number_max = std::uint64_t{1} << 60U;
  bool fits = saved.index.value() < number_max && saved.term.value() < number_max;
  bool has_channels = false;
  for (bool has_more = true; has_more;) {
    const auto more = from.next_records([&](const codec::backup_record& r) {
      fits = fits && belongs_in_backups(r);
      has_channels |= is_in_space(r, persistence::state_space::own) && codec::is_channel_key(r.key);
    });
    if (!more) return raft::unexpected(more.error());
    has_more = *more;
  }
  if (fits) return has_channels;
  return raft::unexpected("the backup has a record, index or term of group " + saved.name +
                          " that no cluster writes");
}

raft::expected<persistence::rows_by_key, std::string> read_dependent_rows(
    raft::group_id group, codec::backup_reader& from) {
  const auto keys = persistence::dependent_keys_of(group);
  persistence::rows_by_key rows;
  for (bool has_more = true; has_more;) {
    const auto more = from.next_records([&](const codec::backup_record& r) {
      if (is_dependent(r, keys) && !persistence::tells_of_cluster(group, r)) {
        rows.emplace(r.key, r.value);
      }
    });
    if (!more) return raft::unexpected(more.error());
    has_more = *more;
  }
  return rows;
}

raft::expected<bool, error> has_kept_accounts(const state_copies& states, raft::group_id group) {
  const auto keys = persistence::dependent_keys_of(group);
  if (!keys) return false;
  const auto state = states.pin(group);
  if (!state) return raft::unexpected(state.error());
  const auto key = static_cast<char>(persistence::state_space::data) + keys->kept_key;
  return state->records && state->records->get(key).has_value();
}

raft::expected<std::weak_ptr<const void>, std::string> install_state(
    const state_copies& states, const group_status& now, const wanted_state& wanted,
    codec::backup_reader& from, const std::function<bool()>& is_stopped) {
  const auto keys = persistence::dependent_keys_of(now.id);
  persistence::rows_by_key before;
  auto kept = cluster_records_of(states, now.id, before);
  if (!kept) return raft::unexpected(kept.error());
  const auto level = level_in(*kept);
  if (static_cast<std::uint32_t>(level) < wanted.level_min) {
    return raft::unexpected("it is not at feature level " + std::to_string(wanted.level_min) +
                            " yet");
  }
  if (codec::supports(wanted.cluster_level, codec::feature::closed_groups)) {
    constexpr char own = static_cast<char>(persistence::state_space::own);
    const std::string key(persistence::restore_record_key);
    std::erase_if(*kept, [&key](const auto& r) { return r.space == own && r.key == key; });
    (*kept).push_back({own, key, encode_restore_record({wanted.at, wanted.origin})});
  }
  if (codec::supports(level, codec::feature::channels)) reset_channel_control(*kept, wanted);
  if (keys) {
    const auto rows = keys->revise(before, wanted.dependent, wanted.at, wanted.replaces_accounts);
    for (const auto& [key, value] : rows) {
      (*kept).push_back({static_cast<char>(persistence::state_space::data), key, value});
    }
  }
  const raft::snapshot_point point{wanted.at, std::max(now.core.hard.term, wanted.saved_term),
                                   now.core.peers};
  const auto path = states.scratch_directory() + "/restored-" + now.name;
  const auto made = persistence::snapshot_maker::begin(path, now.id, point);
  if (!made) return raft::unexpected(made.error().message());
  mixed_snapshot all(**made, now.id, *std::move(kept));
  const auto put = [&](const codec::backup_record& r) {
    // An earlier release saved the restore mark of a shard that no node ran.
    if (!persistence::tells_of_cluster(now.id, r) && !is_dependent(r, keys)) all.put(r);
  };
  for (bool has_more = true; has_more && all.is_sound();) {
    const auto more = from.next_records(put);
    if (!more) return raft::unexpected(more.error());
    if (is_stopped()) return raft::unexpected(std::string("the node is stopping"));
    has_more = *more;
  }
  auto done = all.finish();
  if (done.ok()) done = verify_prepared(path, all.sum());
  if (!done.ok()) return raft::unexpected(done.message());
  auto empty_at = wanted.empty_at ? wanted.empty_at() : raft::log_index{};
  // A credential that has ended meanwhile must not work again. The replica rejects the state if its
  // log has grown since this check, which matters in a group that is not closed.
  if (keys && empty_at) {
    const auto checked_at = wanted.applied();
    if (checked_at.is_none() || !still_has_rows(states, now.id, *keys, before)) {
      return raft::unexpected(std::string("its accounts have changed meanwhile"));
    }
    if (!before.empty() && empty_at->is_none()) empty_at = checked_at;
  }
  if (!empty_at) return raft::unexpected(empty_at.error());
  return states.replace(now.id, point, {level, *empty_at}, path);
}

}  // namespace troupe::groups
