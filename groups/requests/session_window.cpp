#include "groups/requests/session_window.hpp"

#include <algorithm>
#include <utility>

#include "actors/deadline.hpp"
#include "codec/session_errors.hpp"

namespace troupe::groups {
namespace {

/// A lost attempt is noticed after this long at the latest.
constexpr std::chrono::milliseconds session_attempt_max{2'000};
/// Short compared with an election, and longer while the group stays unavailable.
constexpr actors::backoff_limits session_pauses{std::chrono::milliseconds{20},
                                                std::chrono::milliseconds{640}};
/// Timers cannot be cancelled, so a waiting command gets one only this close to its deadline. The
/// attempt or pause that it waits for ends sooner than this, and the deadline is checked again.
constexpr auto deadline_timer_max = 2 * session_attempt_max;

bool session_retries(error_code code) {
  // Only the session's own node or client reports shutting_down.
  return code == error_code::outcome_unknown ||
         (is_retriable(code) && !is_full(code) && code != error_code::shutting_down);
}

/// All other errors describe only one attempt.
bool describes_command(const error& why) {
  return (why.code == error_code::refused && why.reason != error_reason::access_denied) ||
         (why.code == error_code::outcome_unknown && why.reason == error_reason::reply_lost);
}

result timed_out_in_window() {
  return raft::unexpected(error{
      error_code::no_leader, "the command timed out while its session waited for the group", {}});
}

}  // namespace

void session_window::add(std::string_view command, time_point deadline, completion done,
                         std::optional<raft::term> expected_term) {
  commands_.push_back({encode(oldest_ + commands_.size(), command), oldest_, deadline,
                       expected_term, std::move(done), actors::backoff(session_pauses),
                       command.size()});
  ++unfinished_;
  bytes_ += command.size();
}

std::optional<session_window::completed> session_window::on_result(std::uint64_t sequence, result r,
                                                                   time_point now) {
  auto& command = commands_.at(sequence - oldest_);
  if (r) return finish(command, std::move(r));
  if (auto stored = codec::stored_rejection_in(r.error())) {
    return finish(command, raft::unexpected(*std::move(stored)));
  }
  if (describes_command(r.error())) return finish(command, std::move(r));
  const auto code = r.error().code;
  const bool is_out_of_order =
      code == error_code::overloaded && r.error().reason == error_reason::out_of_order;
  if (!is_out_of_order && !session_retries(code)) {
    // If the error is the processor's own, it is stored now, and one more attempt shows that.
    const bool rechecks = command.may_be_applied && !std::exchange(command.was_rechecked, true);
    if (!rechecks) return give_up(command, std::move(r));
  }
  command.may_be_applied = command.may_be_applied || code == error_code::outcome_unknown;

  // Only the command that failed first backs off. The later ones follow it.
  const bool failed_first = command.state == phase::sent;
  const auto pause =
      failed_first && !is_out_of_order ? command.pauses.next() : std::chrono::milliseconds{0};
  if (command.deadline <= now + pause) {
    return give_up(command, is_out_of_order ? timed_out_in_window() : std::move(r));
  }
  if (failed_first) {
    command.state = is_out_of_order ? phase::blocked : phase::paused;
    if (!is_out_of_order) retry_timers_.push_back({sequence, pause, false});
    rewind_after(sequence);
  } else {
    command.state = phase::ready;
  }
  return std::nullopt;
}

std::optional<session_window::completed> session_window::on_timer(const timer& fired) {
  if (fired.sequence < oldest_) return std::nullopt;
  auto& command = commands_.at(fired.sequence - oldest_);
  if (command.state == phase::finished) return std::nullopt;
  if (!fired.is_deadline) {
    command.state = phase::ready;
  } else if (command.state == phase::sent || command.state == phase::stranded) {
    command.deadline = time_point::min();  // the attempt in flight is the last
  } else {
    return give_up(command, timed_out_in_window());
  }
  return std::nullopt;
}

std::optional<session_window::action> session_window::next_action(time_point now) {
  if (!retry_timers_.empty()) {
    const auto next = retry_timers_.front();
    retry_timers_.pop_front();
    return next;
  }
  const auto end = oldest_ + commands_.size();
  for (unsent_ = std::max(unsent_, oldest_); unsent_ < end; ++unsent_) {
    const auto state = commands_[unsent_ - oldest_].state;
    if (state == phase::ready || (state == phase::blocked && unsent_ == oldest_)) {
      return start_attempt(unsent_, now);
    }
    if (state != phase::sent && state != phase::finished) break;
  }
  for (auto sequence = unsent_; sequence < end; ++sequence) {
    auto& command = commands_[sequence - oldest_];
    const bool waits = command.state == phase::ready || command.state == phase::blocked;
    if (waits && !command.has_deadline_timer && command.deadline <= now + deadline_timer_max) {
      command.has_deadline_timer = true;
      const std::chrono::milliseconds left{milliseconds_left(now, command.deadline)};
      return timer{sequence, left, true};
    }
  }
  return std::nullopt;
}

raft::bytes session_window::encode(std::uint64_t sequence, std::string_view command) const {
  auto header = header_;
  if (header.client != 0) {
    header.sequence = sequence;
    header.acked = oldest_;
  }
  return raft::bytes(codec::encode_session(header, command));
}

session_window::attempt session_window::start_attempt(std::uint64_t sequence, time_point now) {
  auto& command = commands_[sequence - oldest_];
  command.state = phase::sent;
  if (std::exchange(command.acked, oldest_) != oldest_) {
    command.entry = encode(sequence, codec::decode_session(command.entry)->command.view());
  }
  const std::chrono::milliseconds left{milliseconds_left(now, command.deadline)};
  return {sequence, command.entry,
          std::clamp(left, std::chrono::milliseconds{1}, session_attempt_max),
          command.expected_term};
}

void session_window::rewind_after(std::uint64_t sequence) {
  unsent_ = std::min(unsent_, sequence);
  for (auto i = sequence - oldest_ + 1; i < commands_.size(); ++i) {
    auto& state = commands_[i].state;
    if (state == phase::sent) state = phase::stranded;
    if (state == phase::blocked) state = phase::ready;
  }
}

session_window::completed session_window::give_up(pending& command, result r) {
  if (command.may_be_applied) {
    r = raft::unexpected(
        error{error_code::outcome_unknown,
              "an attempt was lost, and the last one failed with: " + r.error().message,
              {}});
  }
  return finish(command, std::move(r));
}

session_window::completed session_window::finish(pending& command, result r) {
  completed last{std::exchange(command.done, nullptr), std::move(r)};
  command.state = phase::finished;
  command.entry = {};
  --unfinished_;
  bytes_ -= command.bytes;
  while (!commands_.empty() && commands_.front().state == phase::finished) {
    commands_.pop_front();
    ++oldest_;
  }
  return last;
}

}  // namespace troupe::groups
