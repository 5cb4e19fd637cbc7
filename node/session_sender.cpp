#include "node/session_sender.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "actors/deadline.hpp"
#include "codec/frame.hpp"
#include "codec/session_codec.hpp"
#include "groups/requests/session_window.hpp"

namespace troupe {
namespace {

// Beyond the base size of a window, commands only wait in the group, where their timeouts run and
// its limits reject them. So the window grows only for commands that are small and quick.
constexpr std::chrono::milliseconds quick_command_max{50};

result unsent(error_code code, std::string why) {
  return raft::unexpected(error{code, std::move(why), {}});
}

bool fits_into_session(const shared_bytes& command) {
  static const auto header_bytes = codec::encode_session({}, {}).size();
  return command.size() + header_bytes <= codec::payload_bytes_max;
}

}  // namespace

session_sender::session_sender(group to, std::optional<session> given, pending_calls& pending,
                               responder respond)
    : to_(std::move(to)),
      pool_(given ? nullptr : session_pool::of(to_)),
      session_(std::move(given)),
      pending_(pending),
      respond_(std::move(respond)) {}

bool session_sender::has_room(std::size_t commands) const {
  return commands < groups::session_window::base_size ||
         (commands < proven_room_ && bytes_ < groups::session_window::grown_bytes_max);
}

void session_sender::add(group_command sent, clock::time_point arrived,
                         caf::response_promise promise) {
  const auto now = time_now();
  const auto deadline = deadline_after(now, sent.options.timeout);
  const bool goes_alone = pool_ && !fits_into_session(sent.data);
  bytes_ += sent.data.size();
  window_.push_back({std::move(sent), arrived, now, deadline, window_.size() + 1,
                     std::move(promise), goes_alone});
  advance();
}

void session_sender::advance() {
  if (in_flight_ == 0) {
    is_exclusive_ = false;
    if (has_expired_) replace_session();
  }
  while (true) {
    for (; !window_.empty() && window_.front().is_finished; ++first_) window_.pop_front();
    next_ = std::max(next_, first_);
    const auto sendable = std::min(window_.size(), session_ ? session_->commands_max() : 1);
    if (is_exclusive_ || next_ - first_ >= sendable || !try_next(at(next_))) break;
    ++next_;
  }
  // A lost command may still arrive. Only a later one in the same session shuts it out.
  if (window_.empty() && pool_ && session_ && last_unknown_ <= last_applied_) {
    pool_->give_back(*std::exchange(session_, std::nullopt));
  }
}

bool session_sender::try_next(pending_command& next) {
  if (next.is_finished) return true;
  if (next.arrived < stale_before_) {
    finish(next, unsent(error_code::session_expired,
                        "the group was restored or created again while the command waited"));
    return true;
  }
  const auto now = time_now();
  if (now > next.deadline) {
    finish(next, unsent(error_code::no_leader, "the command timed out before it could be sent"));
    return true;
  }
  auto options = next.sent.options;
  options.timeout = std::chrono::ceil<std::chrono::milliseconds>(next.deadline - now);
  if (next.goes_alone && in_flight_ > 0) return false;

  ++in_flight_;
  if (!session_ && !next.goes_alone) session_ = pool_->take();
  is_exclusive_ = next.goes_alone || !session_;
  if (!session_ && !next.goes_alone) {
    pool_->open(options.timeout,
                pending_.add([this](session::opened made) { on_opened(std::move(made)); }));
    return false;
  }
  auto done = pending_.add([this, number = next_](result r) { on_result(number, std::move(r)); });
  if (session_ && !next.goes_alone) {
    session_->propose(next.sent.data, options, std::move(done));
  } else {
    to_.propose(next.sent.data, options, std::move(done));
  }
  return true;
}

void session_sender::on_opened(session::opened made) {
  --in_flight_;
  if (made) {
    session_ = *std::move(made);
    last_contact_ = time_now();
  } else if (const auto code = made.error().code;
             is_full(code) || code == error_code::invalid_argument) {
    // The group has no room for a session, or takes none. It may well accept the command.
    at(next_).goes_alone = true;
  } else {
    // Only the registration can have been applied.
    const auto reported = code == error_code::outcome_unknown ? error_code::no_leader : code;
    finish(at(next_), unsent(reported, made.error().message));
  }
  advance();
}

void session_sender::on_result(std::uint64_t number, result r) {
  --in_flight_;
  const auto code = r ? error_code::ok : r.error().code;
  if (code == error_code::session_expired && pool_ && session_ &&
      r.error().reason == error_reason::unknown_session) {
    has_expired_ = is_exclusive_ = true;
    return advance();
  }
  if (code == error_code::outcome_unknown) last_unknown_ = std::max(last_unknown_, number);
  const auto now = time_now();
  if (r) {
    last_applied_ = std::max(last_applied_, number);
    last_contact_ = now;
  }
  adjust_room(at(number), r, now);
  finish(at(number), std::move(r));
  advance();
}

/// Like TCP's slow start, it doubles with each round trip until a command is slow or not served.
void session_sender::adjust_room(const pending_command& ended, const result& r,
                                 clock::time_point now) {
  const auto code = r ? error_code::ok : r.error().code;
  const bool is_served = !is_retriable(code) && code != error_code::outcome_unknown;
  if (!session_ || !is_served || now - ended.added > quick_command_max) {
    proven_room_ = 0;
    return;
  }
  // The group would reject the commands whose replies it cannot store, and get them again.
  const auto reply_bytes = std::max<std::size_t>(r ? r->data.size() : 0, 1);
  const std::size_t replies_max = codec::session_slot_bytes_max / reply_bytes;
  proven_room_ =
      std::min({std::max(proven_room_, 2 * ended.position), session_->commands_max(), replies_max});
}

void session_sender::replace_session() {
  // A restore can bring a session back, which then applies a later command.
  for (auto number = first_; number < last_applied_; ++number) {
    if (at(number).is_finished) continue;
    finish(at(number), unsent(error_code::session_expired,
                              "the group was restored while the command was in flight"));
  }
  // The name of a kind's group may belong to another tenant now, which must not get the commands
  // that were waiting for the earlier one.
  if (to_.name().find(':') != std::string::npos) stale_before_ = last_contact_;
  pool_->clear();
  session_.reset();
  has_expired_ = false;
  last_unknown_ = 0;
  next_ = first_;
}

void session_sender::finish(pending_command& ended, result r) {
  ended.is_finished = true;
  bytes_ -= std::exchange(ended.sent.data, {}).size();
  respond_(ended.promise, std::move(r));
}

}  // namespace troupe
