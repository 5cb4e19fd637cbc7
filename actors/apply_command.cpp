#include "actors/apply_command.hpp"

#include <algorithm>
#include <exception>
#include <new>
#include <optional>
#include <typeinfo>

#include "actors/apply_hold.hpp"
#include "actors/applying/monitored_state.hpp"
#include "codec/applied_level.hpp"
#include "codec/feature.hpp"
#include "codec/session_errors.hpp"
#include "codec/time_stamp.hpp"
#include "persistence/apply_records.hpp"
#include "persistence/group_agreement.hpp"
#include "persistence/memory_share.hpp"
#include "persistence/sessions.hpp"
#include "persistence/shortage.hpp"

namespace troupe::actors {
namespace {

using persistence::session_answer;

reply apply_plain(const command& c, persistence::state_write& write, const command_applier& apply) {
  auto* const monitored =
      typeid(write) == typeid(monitored_write) ? static_cast<monitored_write*>(&write) : nullptr;
  const auto note_exception = [&](std::string_view what) {
    if (monitored == nullptr) return;
    monitored->monitor().note_exception("apply at entry " + to_string(c.index), what);
  };
  write.set_savepoint();
  reply r;
  try {
    std::optional<processor_call> call;
    if (monitored != nullptr) {
      call.emplace(monitored->monitor(), activity::apply, entry_id{c.index, c.term});
    }
    r = apply(c, write);
  } catch (const incompatible_program&) {
    throw;
  } catch (const std::exception& e) {
    if (persistence::is_shortage(e)) throw;
    note_exception(e.what());
    r = reply::refused(std::string("the processor failed: ") + e.what());
  } catch (...) {
    note_exception("not a std::exception");
    r = reply::refused("the processor failed");
  }
  if (!r.success) write.rollback();
  write.end_command(c.index, r);
  return r;
}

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

reply decide(const command& c, bool in_session, persistence::state_write& write,
             const command_applier& apply) {
  if (!in_session) return apply_plain(c, write, apply);
  const auto sent = codec::decode_session(c.data);
  if (!sent) return reply::refused(sent.error().what);
  // The rule counts from the entry on that brought the level: replicas change to it together.
  const auto level = persistence::agreement_of(write.own()).level;
  const bool is_measured = codec::supports(level, codec::feature::measured_session_time);
  persistence::sessions known(
      write.own(), {},
      is_measured ? persistence::time_rule::measured : persistence::time_rule::greatest_stamp);
  if (sent->header.client == 0) {
    const auto offset = codec::supports(level, codec::feature::kinds) ? sent->header.sequence : 0;
    return to_reply(known.open(sent->header, c.index + offset, c.term));
  }
  auto header = sent->header;
  if (!codec::supports(level, codec::feature::ordered_sessions)) {
    header.ttl_ms = 0;  // see codec::session_in_order
  }
  const auto decided = known.begin(header, c.term);
  if (const auto* answered = std::get_if<session_answer>(&decided)) return to_reply(*answered);
  auto r = apply_plain({c.index, c.term, sent->command, c.version, c.time}, write, apply);
  known.remember(header, to_answer(c, r, level));
  // The client cannot tell a first reply from a repeated one, so it needs the same escape.
  if (!r.success && r.code == error_code::refused) {
    r.error = codec::stored_rejection_message(r.code, r.reason, r.error);
  }
  return r;
}

/// The time also advances with a command that is rejected.
reply decide_stamped(const command& c, persistence::state_write& write,
                     const command_applier& apply) {
  const auto stamped = codec::decode_stamped(c.data);
  if (!stamped) return reply::refused("the command's time stamp is malformed");
  const auto before_ms = persistence::time_of(write.own());
  if (stamped->time_ms > before_ms) persistence::put_time(write.own(), stamped->time_ms);
  const std::chrono::milliseconds time(std::max(stamped->time_ms, before_ms));
  return decide({.index = c.index,
                 .term = c.term,
                 .data = stamped->command,
                 .version = c.version,
                 .time = time_point(time),
                 .is_expiry = stamped->kind == codec::stamped_kind::expiry},
                stamped->kind == codec::stamped_kind::session_command, write, apply);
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
    if (c.type == raft::entry_type::timed) return decide_stamped(c, write, apply);
    return decide(c, c.type == raft::entry_type::session, write, apply);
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

}  // namespace troupe::actors
