#include "groups/member/quota_rule.hpp"

#include <algorithm>
#include <utility>

namespace troupe::groups {
namespace {

using size_quality = persistence::size_reading::quality;

/// A steady writer can save up a second's allowance, so it may pause that long after a rejection.
/// One that has been idle starts with less, so that even a short run stays close to the rate.
constexpr double saved_seconds_max = 1.0;
constexpr double starting_seconds = 0.25;
constexpr std::chrono::seconds idle_writer_after{2};

/// Most counts end sooner. A large group then goes by the part that is counted, and stays
/// available.
constexpr std::chrono::seconds count_wait_max{1};
constexpr double growth_decay = 0.9;
/// A deletion may also write a little, such as a new offset.
constexpr std::uint64_t excused_growth_bytes_max = 64U << 10U;
constexpr std::chrono::seconds doubted_excuse_interval{1};
constexpr std::size_t session_gaps_max = 1024;

std::int64_t second_of(quota_rule::time_point time) {
  return time.time_since_epoch() / std::chrono::seconds{1};
}

}  // namespace

void quota_rule::begin_round(const quota& limits, const persistence::size_reading& size,
                             raft::log_index last, time_point now) {
  limits_ = limits;
  size_ = size;
  refill(now);
  follow_flights(last);
  const bool is_full =
      size.is == size_quality::exact && size.bytes >= limits.size_max.value_or(UINT64_MAX);
  least_full_bytes_ = is_full ? std::min(least_full_bytes_, size.bytes) : UINT64_MAX;
  if (size.is == size_quality::exact || !limits.size_max) {
    counting_since_.reset();
  } else if (!counting_since_) {
    counting_since_ = now;
  }
}

void quota_rule::refill(time_point now) {
  const bool is_first = now_ == time_point{};
  const auto passed = now - std::exchange(now_, now);
  const auto rate = static_cast<double>(limits_.write_rate_max.value_or(0));
  const auto added = rate * std::chrono::duration<double>(passed).count();
  const bool starts = is_first || passed > idle_writer_after;
  const auto most = rate * (starts ? starting_seconds : saved_seconds_max);
  allowance_ = is_first || !limits_.write_rate_max ? most : std::min(allowance_ + added, most);

  if (const auto second = second_of(now); second != second_) {
    bytes_last_second_ = write_rate(now);
    bytes_this_second_ = 0;
    second_ = second;
  }
}

void quota_rule::follow_flights(raft::log_index last) {
  if (!limits_.size_max) {
    inherited_.reset();
    flights_.clear();
    round_ = in_flight_ = {};
    return;
  }
  if (!inherited_) inherited_ = last;
  round_.through = last;
  if (round_.commands > 0) flights_.push_back(std::exchange(round_, {}));
  const auto before = in_flight_;
  for (; !flights_.empty() && flights_.front().through <= size_.applied; flights_.pop_front()) {
    in_flight_.bytes -= flights_.front().bytes;
    in_flight_.commands -= flights_.front().commands;
  }
  const auto ended_bytes = before.bytes - in_flight_.bytes;
  if (ended_bytes > 0) {
    const auto grown = static_cast<double>(size_.grown_bytes - grown_bytes_);
    growth_per_byte_ =
        std::max({1.0, grown / static_cast<double>(ended_bytes), growth_per_byte_ * growth_decay});
    commands_max_ = std::max(2 * before.commands, commands_max_ / 2);
  }
  if (ended_bytes > 0 || flights_.empty()) grown_bytes_ = size_.grown_bytes;
}

bool quota_rule::must_wait() const {
  if (!limits_.size_max) return false;
  if (counting_since_ && now_ < *counting_since_ + count_wait_max) return true;
  if (size_.applied < inherited_ || in_flight_.commands >= commands_max_) return true;
  return static_cast<double>(in_flight_.bytes) * growth_per_byte_ >=
         static_cast<double>(*limits_.size_max - size_.bytes);
}

bool quota_rule::follows_gap(const command& next) const {
  if (!next.session || next.session->ttl_ms != codec::session_in_order) return false;
  const auto gap = gaps_.find(next.session->client);
  return gap != gaps_.end() && gap->second + 1 == next.session->sequence &&
         next.session->acked <= gap->second;
}

quota_rule::decision quota_rule::decide(const command& next) const {
  if (limits_.size_max && size_.bytes >= *limits_.size_max) return decision::reject_size;
  if (limits_.write_rate_max && allowance_ < 0) return decision::reject_rate;
  if (follows_gap(next)) return decision::reject_order;
  return must_wait() ? decision::wait : decision::accept;
}

void quota_rule::record(const command& next, decision made) {
  if (made == decision::wait) return;
  if (made != decision::accept) {
    if (!next.session) return;
    if (gaps_.size() >= session_gaps_max) gaps_.clear();
    gaps_[next.session->client] = next.session->sequence;
    return;
  }
  if (next.session) gaps_.erase(next.session->client);
  const auto bytes = std::max<std::uint64_t>(next.bytes, 1);
  allowance_ -= static_cast<double>(bytes);
  bytes_this_second_ += bytes;
  for (auto* const sum : {&round_, &in_flight_}) {
    sum->bytes += bytes;
    ++sum->commands;
  }
}

bool quota_rule::may_excuse() const {
  const bool has_grown =
      size_.bytes > least_full_bytes_ && size_.bytes - least_full_bytes_ > excused_growth_bytes_max;
  return !has_grown || now_ >= excused_at_ + doubted_excuse_interval;
}

void quota_rule::excuse(const command& next) {
  excused_at_ = now_;
  record(next, decision::accept);
}

std::chrono::milliseconds quota_rule::time_to_wait() const {
  const auto seconds = -allowance_ / static_cast<double>(limits_.write_rate_max.value_or(1));
  return std::chrono::ceil<std::chrono::milliseconds>(std::chrono::duration<double>(seconds));
}

std::uint64_t quota_rule::write_rate(time_point now) const {
  const auto passed = second_of(now) - second_;
  if (passed == 0) return bytes_last_second_;
  return passed == 1 ? bytes_this_second_ : 0;
}

}  // namespace troupe::groups
