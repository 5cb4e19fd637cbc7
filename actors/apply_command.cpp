#include "actors/apply_command.hpp"

#include <algorithm>
#include <exception>
#include <memory>
#include <new>
#include <optional>
#include <typeinfo>
#include <utility>

#include "actors/apply_hold.hpp"
#include "actors/applying/monitored_state.hpp"
#include "actors/channels/channel_rules.hpp"
#include "actors/channels/siblings.hpp"
#include "codec/applied_level.hpp"
#include "codec/channel_commands.hpp"
#include "codec/feature.hpp"
#include "codec/session_errors.hpp"
#include "codec/time_stamp.hpp"
#include "persistence/apply_records.hpp"
#include "persistence/memory_share.hpp"
#include "persistence/memory_wait.hpp"
#include "persistence/sessions.hpp"
#include "persistence/shortage.hpp"

namespace troupe::actors {
namespace {

using persistence::session_answer;

/// Runs the processor for one log entry, and takes the messages that it sends.
class command_run final : persistence::message_sink {
 public:
  command_run(const logged_command& entry, persistence::state_write& to,
              const command_applier& apply)
      : write(to),
        entry_(entry),
        apply_(apply),
        monitored_(typeid(to) == typeid(monitored_write) ? static_cast<monitored_write*>(&to)
                                                         : nullptr) {
    write.send_through(this);
  }
  ~command_run() { write.send_through(nullptr); }
  command_run(const command_run&) = delete;
  command_run& operator=(const command_run&) = delete;

  /// `c` is what the entry wraps.
  reply apply(const command& c) {
    is_returned_ = c.is_returned;
    write.set_savepoint();
    auto r = entry_.mark_skipped ? call_processor(marked(c)) : call_processor(c);
    if (!r.success) {
      write.rollback();
      if (unmonitored_) unmonitored_->drop_cache();
    }
    write.end_command(c.index, r);
    return r;
  }

  reply apply_to_channels(const command& c) {
    bool has_accepted = false;
    auto r = apply_channel_command(c, channels(), [&](const command& message) {
      auto done = deliver(message);
      has_accepted = done.replied.success;
      return done;
    });
    if (!has_accepted && monitored_ != nullptr) monitored_->note_unchanged(c.index);
    return r;
  }

  /// Returns `use(sessions)`.
  template <class Use>
  reply with_sessions(persistence::time_rule rule, const Use& use) {
    if (monitored_ != nullptr) return use(monitored_->sessions(rule));
    persistence::sessions unmonitored(write.own(), {}, rule);
    auto r = use(unmonitored);
    unmonitored.flush();
    return r;
  }

  persistence::state_write& write;

 private:
  /// A full queue does not make a message wait: two groups could then wait for each other.
  delivery deliver(const command& message) {
    auto r = apply(message);
    if (has_thrown_) r.error = "the processor failed";  // the sender may be another tenant
    const bool is_busy = r.code == error_code::overloaded || r.code == error_code::no_leader;
    const bool comes_again = !r.success && is_busy && !has_failed_to_send_;
    return {std::move(r), comes_again};
  }

  [[nodiscard]] channel_records& channels() const {
    if (monitored_ != nullptr) return monitored_->channels();
    if (!unmonitored_) unmonitored_ = std::make_unique<channel_records>(write.own());
    return *unmonitored_;
  }

  void send(std::string_view group, std::string_view data, message_claim claim) override {
    auto& records = channels();
    if (const auto why = objection_to_message(records, group, data.size(), raised(claim, group))) {
      throw send_error(*why);
    }
    if (monitored_ != nullptr) monitored_->count_message(group, data);
    records.enqueue(group, entry_.index, {codec::content_kind::command, {nullptr, data}});
  }

  [[nodiscard]] bool can_send(std::string_view group, message_claim claim) const override {
    return !objection_to_message(channels(), group, 0, raised(claim, group));
  }

  [[nodiscard]] message_claim raised(message_claim claim, std::string_view group) const {
    return is_returned_ && !is_sibling(group) ? message_claim::owed : claim;
  }

  [[nodiscard]] command marked(command c) const {
    c.data = (*entry_.mark_skipped)(c.data);
    return c;
  }

  void note_exception(std::string_view what) const {
    if (monitored_ == nullptr) return;
    monitored_->monitor().note_exception("apply at entry " + to_string(entry_.index), what);
  }

  reply call_processor(const command& c) {
    try {
      std::optional<processor_call> call;
      if (monitored_ != nullptr) {
        call.emplace(monitored_->monitor(), activity::apply, entry_id{c.index, c.term});
      }
      return apply_(c, write);
    } catch (const incompatible_program&) {
      throw;
    } catch (const send_error& e) {
      has_failed_to_send_ = true;
      auto r = reply::refused(e.what());
      r.code = e.why().code;
      return r;
    } catch (const std::exception& e) {
      if (persistence::is_shortage(e)) throw;
      note_exception(e.what());
      has_thrown_ = true;
      return reply::refused(std::string("the processor failed: ") + e.what());
    } catch (...) {
      note_exception("not a std::exception");
      return reply::refused("the processor failed");
    }
  }

  const logged_command& entry_;
  const command_applier& apply_;
  monitored_write* const monitored_;
  mutable std::unique_ptr<channel_records> unmonitored_;
  bool is_returned_ = false;
  bool has_failed_to_send_ = false;
  bool has_thrown_ = false;
};

error_code code_of(session_answer::outcome how) {
  switch (how) {
    case session_answer::outcome::expired:
      return error_code::session_expired;
    case session_answer::outcome::limited:
      return error_code::overloaded;
    case session_answer::outcome::not_kept:
      return error_code::outcome_unknown;
    case session_answer::outcome::too_late:
      return error_code::invalid_argument;
    default:
      return error_code::refused;
  }
}

reply to_reply(const session_answer& a) {
  if (a.how == session_answer::outcome::applied) {
    reply r = reply::ok(a.text);
    r.index = a.index;
    r.term = a.term;
    return r;
  }
  reply r = reply::refused(codec::stored_rejection_message(a.code, a.reason, a.text));
  r.code = code_of(a.how);
  r.reason = a.how == session_answer::outcome::not_kept ? error_reason::reply_lost : a.reason;
  return r;
}

session_answer to_answer(const command& c, const reply& r, codec::group_level level) {
  const auto how = r.success ? session_answer::outcome::applied : session_answer::outcome::refused;
  session_answer a{how, r.success ? r.data : r.error, c.index, c.term};
  if (!r.success && codec::supports(level, codec::feature::exact_retries)) {
    a.code = r.code;
    a.reason = r.reason;
  }
  return a;
}

reply decide_in_session(const command& c, persistence::sessions& known, command_run& run) {
  auto sent = codec::decode_session(c.data);
  if (!sent) return reply::refused(sent.error().what);
  const auto level = codec::applied_level();
  if (sent->header.client == 0) {
    const auto offset = codec::supports(level, codec::feature::kinds) ? sent->header.sequence : 0;
    if (!codec::supports(level, codec::feature::reply_slots)) {
      sent->header.acked = 0;  // see codec::session_slots_max
    }
    // At lower levels no entry names its caller, so the session must accept any.
    const auto owner =
        codec::supports(level, codec::feature::channels) ? std::optional(c.caller) : std::nullopt;
    return to_reply(known.open(sent->header, c.index + offset, c.term, owner));
  }
  auto header = sent->header;
  if (!codec::supports(level, codec::feature::ordered_sessions)) {
    header.ttl_ms = 0;  // see codec::session_in_order
  }
  const auto decided = known.begin(header, c.term, c.caller);
  if (const auto* answered = std::get_if<session_answer>(&decided)) return to_reply(*answered);
  auto unwrapped = c;
  unwrapped.data = std::move(sent->command);
  auto r = run.apply(unwrapped);
  known.remember(header, to_answer(c, r, level));
  // The client cannot tell a first reply from a repeated one, so it needs the same escape.
  if (!r.success && r.code == error_code::refused) {
    r.error = codec::stored_rejection_message(r.code, r.reason, r.error);
  }
  return r;
}

reply decide(const command& c, bool in_session, command_run& run) {
  if (!in_session) return run.apply(c);
  // The rule counts from the entry on that brought the level: replicas change to it together.
  const auto rule = codec::supports(codec::applied_level(), codec::feature::measured_session_time)
                        ? persistence::time_rule::measured
                        : persistence::time_rule::greatest_stamp;
  return run.with_sessions(
      rule, [&](persistence::sessions& known) { return decide_in_session(c, known, run); });
}

/// The time also advances with a command that is rejected. A stamp of 0 has no time.
time_point advance_time(state_batch& own, const codec::stamped_command& stamped) {
  const auto stamp_ms = stamped.time_ms;
  if (stamp_ms == 0 || stamped.is_for_shard) return time_point(std::chrono::milliseconds(stamp_ms));
  const auto before_ms = persistence::time_of(own);
  if (stamp_ms > before_ms) persistence::put_time(own, stamp_ms);
  return time_point(std::chrono::milliseconds(std::max(stamp_ms, before_ms)));
}

reply decide_stamped(const command& c, command_run& run) {
  auto stamped = codec::decode_stamped(c.data);
  if (!stamped) return reply::refused("the command's time stamp is malformed");
  const command unwrapped{.index = c.index,
                          .term = c.term,
                          .data = std::move(stamped->command),
                          .version = c.version,
                          .time = advance_time(run.write.own(), *stamped),
                          .is_expiry = stamped->kind == codec::stamped_kind::expiry,
                          .caller = stamped->caller};
  if (stamped->kind != codec::stamped_kind::channel) {
    return decide(unwrapped, stamped->kind == codec::stamped_kind::session_command, run);
  }
  return run.apply_to_channels(unwrapped);
}

/// The command's own allocations have been freed by now. If memory is still short, the command may
/// be as small as any other.
std::string describe_shortage(const std::exception& e, raft::log_index index) {
  if (dynamic_cast<const std::bad_alloc*>(&e) != nullptr && persistence::is_batch_memory_free()) {
    return "it needs more than " + std::string(persistence::batch_share_mark);
  }
  return "entry " + to_string(index) + ": " + e.what();
}

}  // namespace

reply apply_command(const logged_command& c, persistence::state_write& write,
                    const command_applier& apply) {
  const codec::applying_at level(c.level);
  try {
    const persistence::tenant_code may_take_all_memory;
    command_run run(c, write, apply);
    if (c.type == raft::entry_type::timed) return decide_stamped(c, run);
    return decide(c, c.type == raft::entry_type::session, run);
  } catch (const incompatible_program& e) {
    write.fail({persistence::status_code::held, e.what()});
  } catch (const std::exception& e) {
    if (!persistence::is_shortage(e)) throw;
    // Other replicas may well apply it: whatever we answered now, they would disagree.
    if (write.read_status().ok()) {
      write.fail({persistence::status_code::lacking, describe_shortage(e, c.index)});
    }
  }
  return reply::refused("not applied yet");
}

bool is_channel_entry(const raft::entry& e) {
  if (e.type != raft::entry_type::timed) return false;
  const auto stamped = codec::decode_stamped(e.data);
  return stamped && stamped->kind == codec::stamped_kind::channel;
}

reply skip_channel_entry(const raft::entry& e, persistence::state_write& write,
                         const reply& rejection) {
  const auto data = codec::decode_stamped(e.data).value_or(codec::stamped_command{}).command;
  const auto operation = codec::channel_operation_of(data.view());
  if (operation != codec::channel_operation::message &&
      operation != codec::channel_operation::give_back) {
    return rejection;
  }
  channel_records unmonitored(write.own());
  auto* const monitored = dynamic_cast<monitored_write*>(&write);
  return apply_channel_command({e.index, e.term, data},
                               monitored != nullptr ? monitored->channels() : unmonitored,
                               [&](const command& /*message*/) { return delivery{rejection}; });
}

}  // namespace troupe::actors
