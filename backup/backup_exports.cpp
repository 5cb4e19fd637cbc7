#include "backup/backup_exports.hpp"

#include <atomic>
#include <optional>
#include <utility>

#include "codec/backup_format.hpp"
#include "persistence/big_endian.hpp"
#include "persistence/database/cluster_records.hpp"
#include "persistence/database/snapshot_tables.hpp"

namespace troupe::groups {

namespace {

using persistence::append_big_endian;

error unreadable(const persistence::status& why) {
  return {error_code::storage_failed, why.message(), {}};
}

error no_such_copy() {
  return {error_code::invalid_argument, "the copy does not exist or has expired", {}};
}

}  // namespace

std::string part_of_numbers(part_kind kind, std::uint64_t first, std::uint64_t second) {
  std::string part(1, static_cast<char>(kind));
  append_big_endian(part, first);
  append_big_endian(part, second);
  return part;
}

/// One export that a client is fetching.
class backup_exports::exported_state {
 public:
  using part_result = raft::expected<std::string, error>;

  void begin(raft::expected<state_copy_ptr, error> made) {
    const std::lock_guard lock(guard_);
    made_ = std::move(made);
    used_ = std::chrono::steady_clock::now();
    is_made_ = true;
  }

  /// Deletes the files, which takes long.
  void discard() {
    const std::lock_guard lock(guard_);
    records_.reset();
    made_.emplace(raft::unexpected(no_such_copy()));
  }

  part_result part(std::uint64_t number) {
    const std::lock_guard lock(guard_);
    used_ = std::chrono::steady_clock::now();
    if (!made_) {
      return raft::unexpected(error{error_code::no_leader, "the copy is still being exported", {}});
    }
    if (!*made_) {
      return raft::unexpected(made_->error());
    }
    if (**made_ == nullptr) {
      return raft::unexpected(
          error{error_code::refused, "this node has no data of the group yet", {}});
    }
    if (number + 1 == next_) {
      return last_;
    }
    if (number != next_ || is_over_) {
      return raft::unexpected(
          error{error_code::invalid_argument, "part: parts must be read in order", {}});
    }
    auto made = number == 0 ? first() : more();
    if (made) {
      ++next_;
      last_ = *made;
    }
    return made;
  }

  /// An export in progress counts as in use. Takes no lock, which is held while files are read.
  [[nodiscard]] std::chrono::steady_clock::time_point used() const {
    return is_made_ ? used_.load() : std::chrono::steady_clock::now();
  }

 private:
  part_result first() {
    auto opened = persistence::snapshot_records::open((**made_)->directory);
    if (!opened) {
      return raft::unexpected(unreadable(opened.error()));
    }
    records_ = *std::move(opened);
    const auto& point = records_->manifest().point;
    return part_of_numbers(part_kind::group, point.index.value(), point.term.value());
  }

  part_result more() {
    std::string part(1, static_cast<char>(part_kind::records));
    while (part.size() < codec::backup_frame_bytes) {
      const auto next = records_->next();
      if (!next) {
        return raft::unexpected(unreadable(next.error()));
      }
      if (!*next) {
        break;
      }
      const auto& r = **next;
      if (!persistence::tells_of_cluster(records_->manifest().group, r)) {
        sum_.add(r);
        codec::append_record(part, r);
      }
    }
    if (part.size() > 1) {
      return part;
    }
    is_over_ = true;
    return part_of_numbers(part_kind::end, sum_.records(), sum_.hash());
  }

  std::mutex guard_;
  std::optional<raft::expected<state_copy_ptr, error>> made_;
  std::unique_ptr<persistence::snapshot_records> records_;
  codec::content_sum sum_;
  std::uint64_t next_ = 0;
  std::string last_;  ///< the part before `next_`
  bool is_over_ = false;
  std::atomic<bool> is_made_ = false;
  std::atomic<std::chrono::steady_clock::time_point> used_ = std::chrono::steady_clock::now();
};

backup_exports::backup_exports(std::shared_ptr<state_copies> states,
                               std::chrono::steady_clock::duration idle_timeout)
    : states_(std::move(states)), idle_timeout_(idle_timeout) {}

raft::expected<std::string, error> backup_exports::offer(const std::string& group) {
  const std::lock_guard lock(guard_);
  forget_old();
  const error full{error_code::overloaded, "too many copies are being fetched", {}};
  if (copies_.size() >= copies_max) {
    return raft::unexpected(full);
  }
  const auto copy = std::make_shared<exported_state>();
  const bool is_taken =
      making_.post([copy, states = states_, group] { copy->begin(states->copy(group)); });
  if (!is_taken) {
    return raft::unexpected(full);
  }
  auto name = std::to_string(++last_name_);
  copies_.emplace(name, copy);
  return name;
}

raft::expected<std::string, error> backup_exports::part(const std::string& name,
                                                        std::uint64_t number) {
  std::shared_ptr<exported_state> copy;
  {
    const std::lock_guard lock(guard_);
    forget_old();
    const auto found = copies_.find(name);
    if (found == copies_.end()) {
      return raft::unexpected(no_such_copy());
    }
    copy = found->second;
  }
  return copy->part(number);
}

void backup_exports::withdraw(const std::string& name) {
  const std::lock_guard lock(guard_);
  const auto found = copies_.find(name);
  if (found != copies_.end() && discard_later(found->second)) copies_.erase(found);
}

bool backup_exports::discard_later(const std::shared_ptr<exported_state>& copy) {
  return making_.post([copy] { copy->discard(); });
}

bool backup_exports::tidy_up() {
  const std::lock_guard lock(guard_);
  forget_old();
  return !copies_.empty();
}

void backup_exports::forget_old() {
  const auto now = std::chrono::steady_clock::now();
  std::erase_if(copies_, [&](const auto& each) {
    return each.second->used() + idle_timeout_ < now && discard_later(each.second);
  });
}

}  // namespace troupe::groups
