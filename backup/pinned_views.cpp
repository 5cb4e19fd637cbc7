#include "backup/pinned_views.hpp"

#include <algorithm>
#include <stdexcept>
#include <utility>

#include "actors/channels/channel_queries.hpp"
#include "actors/channels/sibling_records.hpp"
#include "durable/shard/queues/channel_check.hpp"
#include "durable/shard/storage/restore_mark.hpp"
#include "groups/channels/channel_sender.hpp"
#include "persistence/big_endian.hpp"
#include "persistence/database/cluster_records.hpp"

namespace troupe::durable {
namespace {

/// The first byte of a part. On the wire: do not change.
enum class part_kind : char {
  group = 'g',    ///< index and term, 8 bytes each; the first
  records = 'r',  ///< codec/backup_format.hpp
  end = 'e',      ///< record count and hash, 8 bytes each; the last
};

std::string part_of_numbers(part_kind kind, std::uint64_t first, std::uint64_t second) {
  std::string part(1, static_cast<char>(kind));
  persistence::append_big_endian(part, first);
  persistence::append_big_endian(part, second);
  return part;
}

constexpr char data_space = static_cast<char>(persistence::state_space::data);
constexpr char own_space = static_cast<char>(persistence::state_space::own);

/// One key space of a pinned state.
class pinned_rows final : public state_view {
 public:
  explicit pinned_rows(const state_view& all, char space = data_space) : all_(all), space_(space) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    auto value = all_.get(whole(key));
    check();
    return value;
  }
  void scan(std::string_view prefix, std::string_view from,
            const persistence::key_visitor& visit) const override {
    all_.scan(whole(prefix), whole(from), [&](std::string_view key, std::string_view value) {
      return visit(key.substr(1), value);
    });
    check();
  }

 private:
  [[nodiscard]] std::string whole(std::string_view key) const { return space_ + std::string(key); }
  void check() const {
    if (const auto read = all_.read_status(); !read.ok()) throw std::runtime_error(read.message());
  }

  const state_view& all_;
  const char space_;
};

std::string stopped_shard_row(std::string_view value) {
  auto record = decode_row<shard_record>(value);
  record.status.origin = backup_origin;
  record.status.held_until_ms = 0;
  // A shard that has only stored its schema would run in any cluster.
  record.status.position = std::max<std::uint64_t>(record.status.position, 2);
  return encode_fields(record);
}

}  // namespace

channels_reply pinned_group::channels() const {
  const pinned_rows rows(*state_.records);
  // The hold has checked this, unless no node runs the app or the restore began after it.
  if (load_restore_mark(rows).is_unfinished) {
    throw std::runtime_error("the restore of the app is unfinished, or it is being resharded");
  }
  return read_channels(rows);
}

std::uint32_t pinned_group::version() const {
  const auto status = load_shard(pinned_rows(*state_.records)).status;
  return std::max(status.version, status.schema_version);  // only the latter rises in a worker app
}

bool uses_channels(const persistence::pinned_state& state) try {
  const pinned_rows own(*state.records, own_space);
  return actors::channel_summary_of(own).rows > 0 && !actors::has_sibling_rows(own);
} catch (const std::runtime_error&) {
  return false;
}

bool pinned_group::uses_channels() const {
  return durable::uses_channels(state_);
}

codec::channel_page pinned_group::channel_rows(std::string from) const {
  return actors::read_channel_rows(pinned_rows(*state_.records, own_space), {std::move(from)});
}

raft::expected<std::string, error> pinned_group::part(std::uint64_t number) {
  const std::lock_guard lock(guard_);
  if (next_ > 0 && number == next_ - 1) return last_;
  if (number == 0) {
    next_ = 0;
    last_.clear();
    from_.clear();
    sum_ = {};
  }
  if (number != next_ || last_.starts_with(static_cast<char>(part_kind::end))) {
    return raft::unexpected(
        error{error_code::invalid_argument, "part: parts must be read in order", {}});
  }
  std::string made;
  try {
    made = next_part();
  } catch (const std::runtime_error& corrupt) {
    return raft::unexpected(error{error_code::storage_failed, corrupt.what(), {}});
  }
  if (const auto read = state_.records->read_status(); !read.ok()) {
    return raft::unexpected(error{error_code::storage_failed, read.message(), {}});
  }
  ++next_;
  return last_ = std::move(made);
}

std::string pinned_group::rewritten(std::string_view key, std::string_view value) const {
  const char space = key.front();
  key.remove_prefix(1);
  if (space == data_space && form_ == saved_as::stopped_shard) {
    static const auto shard_key = row_key(row_kind::shard);
    if (key == shard_key) return stopped_shard_row(value);
  }
  if (space != own_space || !find_ || !key.starts_with(codec::outgoing_rows_prefix)) return {};
  try {
    return groups::outgoing_row_to_save(pinned_rows(*state_.records, own_space), value, find_);
  } catch (const std::runtime_error&) {
    return {};  // part() reports the failed read
  }
}

std::string pinned_group::next_part() {
  if (next_ == 0) {
    return part_of_numbers(part_kind::group, state_.point.index.value(), state_.point.term.value());
  }
  const auto end = [this] { return part_of_numbers(part_kind::end, sum_.records(), sum_.hash()); };
  // Only the last scan leaves its part short. Another would double the cost of a small group.
  if (next_ > 1 && last_.size() < codec::backup_frame_bytes) return end();
  const bool is_shard = form_ != saved_as::it_is;
  // A node that does not run the shard has not declared it as a cluster record.
  const auto mark_key = data_space + row_key(row_kind::restore);
  std::string part(1, static_cast<char>(part_kind::records));
  // Copies, because a part that throws must start at the same key when it is read again.
  auto next_from = from_;
  auto sum = sum_;
  state_.records->scan({}, from_, [&](std::string_view key, std::string_view value) {
    next_from.assign(key).push_back('\0');
    const auto saved = rewritten(key, value);
    const codec::backup_record r{key.front(), key.substr(1), saved.empty() ? value : saved};
    if ((r.space == data_space || r.space == own_space) && !(is_shard && key == mark_key) &&
        !persistence::tells_of_cluster(group_, r)) {
      sum.add(r);
      codec::append_record(part, r);
    }
    return part.size() < codec::backup_frame_bytes;
  });
  from_ = std::move(next_from);
  sum_ = std::move(sum);
  return part.size() > 1 ? part : end();
}

bool pinned_views::add(const std::string& view, std::uint32_t shard,
                       std::shared_ptr<pinned_group> pinned) {
  const std::lock_guard lock(guard_);
  if (expiry_.is_stopped() || (views_.size() >= views_max_ && !views_.contains(view))) return false;
  auto& kept = views_[view];
  kept.idle_checks = 0;
  kept.shards.insert_or_assign(shard, std::move(pinned));
  expiry_.start(system_, [this](auto now) { return drop_idle(now); });
  return true;
}

std::shared_ptr<pinned_group> pinned_views::find(const std::string& view, std::uint32_t shard) {
  const std::lock_guard lock(guard_);
  const auto kept = views_.find(view);
  if (kept == views_.end()) return nullptr;
  kept->second.idle_checks = 0;
  const auto found = kept->second.shards.find(shard);
  return found == kept->second.shards.end() ? nullptr : found->second;
}

void pinned_views::drop(const std::string& view) {
  const std::lock_guard lock(guard_);
  views_.erase(view);
}

void pinned_views::stop() {
  expiry_.stop_and_wait();
  const std::lock_guard lock(guard_);
  views_.clear();
}

actors::loop_actor::time_point pinned_views::drop_idle(actors::loop_actor::time_point now) {
  constexpr int checks_per_timeout = 2;
  const std::lock_guard lock(guard_);
  for (auto& [name, view] : views_) ++view.idle_checks;
  std::erase_if(views_, [](const auto& v) { return v.second.idle_checks > checks_per_timeout; });
  return now + (idle_timeout / checks_per_timeout);
}

}  // namespace troupe::durable
