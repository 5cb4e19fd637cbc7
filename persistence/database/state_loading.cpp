// state_loading: see the header.
#include "persistence/database/state_loading.hpp"

#include <rocksdb/db.h>

#include <optional>
#include <string>
#include <utility>

#include "persistence/database/state_keys.hpp"
#include "persistence/database/state_records.hpp"
#include "persistence/database/state_transfer.hpp"
#include "persistence/rocks_status.hpp"

namespace troupe::persistence {
namespace {

using raft::unexpected;

/// Not synced: what is lost with it is written again, out of the log, at the next opening.
status write_initial(rocksdb::DB& db, group_ownership& owner, const raft::configuration& initial) {
  const std::string key = state_key(owner.current(), state_space::configuration);
  auto written =
      to_status(db.Put({}, key, encode_applied_configuration(key, {raft::log_index{}, initial})),
                "write state of group " + to_string(owner.group) + " in", db.GetName());
  if (written.ok()) owner.point.peers = initial;
  return written;
}

/// Finds a group's records.
class group_loader {
 public:
  group_loader(rocksdb::DB& db, raft::group_id group)
      : db_(db), owner_(std::make_shared<group_ownership>(group)) {}

  raft::expected<std::shared_ptr<group_ownership>, status> load(
      const raft::configuration& initial) {
    for (const auto step : {&group_loader::read_generation, &group_loader::read_applied,
                            &group_loader::read_configuration}) {
      if (auto done = (this->*step)(); !done.ok()) {
        return unexpected(std::move(done));
      }
    }
    // What an installation left that was cut short, or what it could not delete.
    if (auto dropped = drop_other_generations(db_, owner_->current()); !dropped.ok()) {
      return unexpected(std::move(dropped));
    }
    if (!has_configuration_) {
      if (auto written = write_initial(db_, *owner_, initial); !written.ok()) {
        return unexpected(std::move(written));
      }
    }
    return std::move(owner_);
  }

 private:
  status damaged(const std::string& what) const {
    return {status_code::corrupt,
            "state of group " + to_string(owner_->group) + " in " + db_.GetName() + ": " + what};
  }

  /// Nothing when there is no such record; `failure` says why it could not be read.
  std::optional<std::string> get(const std::string& key, status& failure) {
    std::string record;
    const auto found = db_.Get({}, key, &record);
    if (found.ok()) {
      return record;
    }
    if (!found.IsNotFound()) {
      failure = to_status(found, "read state of group " + to_string(owner_->group) + " in",
                          db_.GetName());
    }
    return std::nullopt;
  }

  status read_generation() {
    status failure;
    const std::string key = generation_key(owner_->group);
    if (const auto record = get(key, failure)) {
      const auto first = decode_generation(key, *record);
      if (!first) {
        return damaged("the generation record is corrupt");
      }
      owner_->generation = *first;
    }
    return failure;
  }

  status read_applied() {
    status failure;
    const std::string key = state_key(owner_->current(), state_space::applied);
    if (const auto record = get(key, failure)) {
      const auto point = decode_applied_point(key, *record);
      if (!point) {
        return damaged("the applied index is corrupt");
      }
      owner_->point.index = point->index;
      owner_->point.term = point->term;
    } else if (failure.ok() && !owner_->generation.load().is_none()) {
      return damaged("the applied index is missing");
    }
    return failure;
  }

  status read_configuration() {
    status failure;
    const std::string key = state_key(owner_->current(), state_space::configuration);
    if (const auto record = get(key, failure)) {
      auto found = decode_applied_configuration(key, *record);
      if (!found) {
        return damaged("the configuration is corrupt");
      }
      owner_->point.peers = std::move(found->peers);
      has_configuration_ = true;
    } else if (failure.ok() && !owner_->point.index.is_none()) {
      return damaged("the configuration is missing");
    }
    return failure;
  }

  rocksdb::DB& db_;
  std::shared_ptr<group_ownership> owner_;
  bool has_configuration_ = false;
};

}  // namespace

raft::expected<std::shared_ptr<group_ownership>, status> load_ownership(
    rocksdb::DB& db, raft::group_id group, const raft::configuration& initial) {
  return group_loader(db, group).load(initial);
}

status adopt_initial(rocksdb::DB& db, group_ownership& owner, const raft::configuration& initial) {
  const auto& point = owner.point;
  const bool is_unsettled = point.peers.voters.empty() || point.index.is_none();
  if (!is_unsettled || initial.voters.empty() || point.peers == initial) return {};
  auto written = write_initial(db, owner, initial);
  owner.held->gaps->clear();
  return written;
}

}  // namespace troupe::persistence
