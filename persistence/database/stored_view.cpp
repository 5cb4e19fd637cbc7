// stored_view: see the header.
#include "persistence/database/stored_view.hpp"

#include <rocksdb/db.h>

#include <algorithm>
#include <utility>
#include <vector>

#include "persistence/database/state_keys.hpp"
#include "persistence/rocks_status.hpp"

namespace troupe::persistence {
namespace {

class stored_view final : public state_view {
 public:
  stored_view(std::unique_ptr<stored_moment> moment, std::string prefix)
      : moment_(std::move(moment)), prefix_(std::move(prefix)) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    std::string whole;
    whole.reserve(prefix_.size() + key.size());
    return moment_->get(whole.append(prefix_).append(key));
  }

  void scan(std::string_view prefix, std::string_view from,
            const key_visitor& visit) const override {
    scan_in(scan_order::ascending, prefix, from, visit);
  }
  void scan_reverse(std::string_view prefix, std::string_view before,
                    const key_visitor& visit) const override {
    scan_in(scan_order::descending, prefix, before, visit);
  }

  [[nodiscard]] status read_status() const override { return moment_->failure(); }

 private:
  void scan_in(scan_order order, std::string_view prefix, std::string_view edge,
               const key_visitor& visit) const {
    const auto range = range_of(prefix_, prefix, edge, order);
    if (!range) {
      return;
    }
    for (auto at = moment_->cursor(*range, order, nullptr);; at.next()) {
      if (!at.is_valid()) {
        return moment_->note(at.status());
      }
      if (!moment_->is_discarded(at.key()) && !visit(at.key().substr(prefix_.size()), at.value())) {
        return;
      }
    }
  }

  std::unique_ptr<stored_moment> moment_;
  std::string prefix_;
};

std::vector<std::unique_ptr<const change_log>> sorted_copies(const std::vector<changes_seen>& of) {
  std::vector<std::unique_ptr<const change_log>> copies;
  for (const auto& held : of) {
    if (!held.is_written) copies.push_back(held.log->sorted_copy(held.count));
  }
  return copies;
}

}  // namespace

bool starts_with_any(std::string_view key, const std::vector<std::string>& prefixes) {
  return std::ranges::any_of(prefixes, [&](const auto& one) { return key.starts_with(one); });
}

stored_moment::stored_moment(std::shared_ptr<rocksdb::DB> db, const held_writes& held,
                             std::shared_ptr<damage_watch> damage)
    : db_(std::move(db)),
      damage_(std::move(damage)),
      gaps_(held.gaps),
      held_(held.seen([this] {
        snapshot_ = db_->GetSnapshot();
        gaps_version_ = gaps_->version();
      })) {
  try {
    for (const auto& [log, count, is_written] : held_) {
      for (auto& prefix : log->discarded(count)) discarded_.push_back(std::move(prefix));
    }
  } catch (...) {
    db_->ReleaseSnapshot(snapshot_);
    throw;
  }
}

stored_moment::~stored_moment() {
  db_->ReleaseSnapshot(snapshot_);
}

rocksdb::ReadOptions stored_moment::options() const {
  rocksdb::ReadOptions reads;
  reads.snapshot = snapshot_;
  return reads;
}

std::optional<std::string> stored_moment::get(const std::string& key) const {
  if (is_discarded(key)) return std::nullopt;
  for (const auto& held : held_) {
    if (const auto found = held.log->find(key, held.count)) {
      return found->is_erased ? std::nullopt : std::optional<std::string>(found->value());
    }
  }
  std::string value;
  const auto found = db_->Get(options(), key, &value);
  if (found.ok()) {
    return value;
  }
  if (!found.IsNotFound()) {
    note(found);
  }
  return std::nullopt;
}

layered_cursor stored_moment::cursor(const key_range& range, scan_order order,
                                     const change_log* above) const {
  std::vector<change_layer> layers;
  if (above != nullptr) {
    layers.push_back({.log = above, .seen = above->size(), .is_committed = false});
  }
  if (is_background_) {
    const std::lock_guard guard(mutex_);
    if (copies_.empty()) copies_ = sorted_copies(held_);
    for (const auto& copy : copies_) layers.push_back({copy.get(), copy->size()});
  } else {
    for (const auto& held : held_) {
      if (!held.is_written) layers.push_back({held.log.get(), held.count});
    }
  }
  return {*db_, snapshot_, layers, *gaps_, gaps_version_, range, order, !is_background_};
}

void stored_moment::note(const rocksdb::Status& failure) const {
  if (failure.ok()) {
    return;
  }
  const auto told = to_status(failure, "read state in", db_->GetName());
  {
    const std::lock_guard guard(mutex_);
    failed_ = failed_.ok() ? told : failed_;
  }
  damage_->note(told);
}

status stored_moment::failure() const {
  const std::lock_guard guard(mutex_);
  return failed_;
}

std::unique_ptr<state_view> make_stored_view(std::unique_ptr<stored_moment> moment,
                                             std::string space_prefix) {
  return std::make_unique<stored_view>(std::move(moment), std::move(space_prefix));
}

std::optional<key_range> range_of(std::string_view space_prefix, std::string_view prefix,
                                  std::string_view edge, scan_order order) {
  const bool is_ascending = order == scan_order::ascending;
  auto start = std::string(space_prefix).append(is_ascending ? std::max(prefix, edge) : prefix);
  auto end = end_of_prefix(std::string(space_prefix).append(prefix));
  if (!is_ascending && !edge.empty()) end = std::min(end, std::string(space_prefix).append(edge));
  if (start >= end) {
    return std::nullopt;
  }
  return key_range{std::move(start), std::move(end)};
}

}  // namespace troupe::persistence
