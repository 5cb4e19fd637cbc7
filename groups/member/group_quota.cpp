#include "groups/member/group_quota.hpp"

#include <algorithm>
#include <string>
#include <utility>

#include "actors/kind_counts.hpp"
#include "codec/session_codec.hpp"
#include "groups/member/command_checks.hpp"
#include "groups/member/quota_rule.hpp"

namespace troupe::groups {
namespace {

using quota_decision = quota_rule::decision;

constexpr std::chrono::milliseconds overdue_check_interval{100};

quota_rule::command quota_command_of(const propose_request& r) {
  if (r.in_session) {
    if (const auto inner = codec::decode_session(r.command)) {
      return {inner->command.size(), inner->header};
    }
  }
  return {r.command.size()};
}

/// "10 MiB", or "1500 bytes" if no unit gives a whole number.
std::string quota_text(std::uint64_t bytes) {
  const char* unit = "bytes";
  for (const auto* const larger : {"KiB", "MiB", "GiB", "TiB"}) {
    if (bytes % 1024 != 0) break;
    bytes /= 1024;
    unit = larger;
  }
  return std::to_string(bytes) + ' ' + unit;
}

error quota_error(quota_decision made, const std::string& group, const quota& limits,
                  std::uint64_t size, const quota_rule& rule) {
  if (made == quota_decision::reject_size) {
    return {error_code::disk_full,
            "group '" + group + "' has reached its size quota of " + quota_text(*limits.size_max) +
                " (size_max), with " + std::to_string(size) +
                " bytes; delete data, or have the quota raised",
            {},
            error_reason::size_quota};
  }
  if (made == quota_decision::reject_rate) {
    return {error_code::overloaded,
            "group '" + group + "' is over its write rate quota of " +
                quota_text(*limits.write_rate_max) + " per second (write_rate_max); retry in " +
                std::to_string(rule.time_to_wait().count()) + " ms",
            {},
            error_reason::rate_quota};
  }
  return {error_code::overloaded,
          std::string(codec::session_out_of_order),
          {},
          error_reason::out_of_order};
}

}  // namespace

group_quota::group_quota(const replica_parts& replica) : replica_(replica) {}
group_quota::~group_quota() = default;

std::shared_ptr<persistence::group_state> group_quota::meter(
    std::shared_ptr<persistence::group_state> stored) {
  if (!replica_.spec.is_of_kind || !replica_.node.placement) return stored;
  state_ = std::make_shared<persistence::metered_state>(std::move(stored));
  return state_;
}

void group_quota::update() {
  is_holding_ = false;
  if (state_) refresh();
}

void group_quota::refresh() {
  const auto& placement = *replica_.node.placement;
  if (const auto now = placement.quota_revision(); std::exchange(revision_, now) != now) {
    known_ = placement.quota_of(replica_.spec.id);
    state_->set_metered(known_.limits.size_max.has_value());
    if (known_.limits == quota{}) rule_.reset();
  }
  if (known_.limits.size_max && state_->size().is == persistence::size_reading::quality::unknown) {
    ask_for_count(false);
  }
}

void group_quota::ask_for_count(bool is_urgent) {
  auto& queued = is_urgent ? urgent_count_ : background_count_;
  if (!queued.expired()) return;
  const auto mark = std::make_shared<int>();
  queued = mark;
  // After a read error, a flush would only ask for the next count at once.
  const auto done = [mark, is_urgent, self = replica_.host.self, weak = std::weak_ptr(state_)] {
    const auto state = is_urgent ? weak.lock() : nullptr;
    if (state && state->size().is == persistence::size_reading::quality::exact) {
      actors::send(self, actors::flush{});
    }
  };
  replica_.node.sizes->add({state_, done}, is_urgent);
}

std::vector<propose_request> group_quota::admit(std::vector<propose_request>& proposals,
                                                clock::time_point now) {
  const auto& limits = known_.limits;
  if (limits == quota{} || proposals.empty() || !replica_.leads()) {
    return std::exchange(proposals, {});
  }
  const auto term = replica_.core->soft().term;
  if (std::exchange(rule_term_, term) != term || !rule_) rule_ = std::make_unique<quota_rule>();
  persistence::size_reading size;
  raft::log_index last;
  if (limits.size_max) {
    size = state_->size();
    last = replica_.core->status().last;
    size.applied = std::max(size.applied, replica_.applied);
    if (size.is != persistence::size_reading::quality::exact) ask_for_count(true);
  }
  rule_->begin_round(limits, size, last, now);

  std::vector<propose_request> admitted;
  actors::kind_counts rejected;
  auto next = proposals.begin();
  for (; next != proposals.end(); ++next) {
    const auto command = quota_command_of(*next);
    const auto made = rule_->decide(command);
    // A processor may be wrong about what frees space, but the engine is not.
    const bool may_excuse = next->is_for_channels() || rule_->may_excuse();
    if (made != quota_decision::accept && may_excuse && frees_space(replica_, *next)) {
      rule_->excuse(command);
      admitted.push_back(std::move(*next));
      continue;
    }
    if (made == quota_decision::wait) break;
    rule_->record(command, made);
    if (made == quota_decision::accept) {
      admitted.push_back(std::move(*next));
      continue;
    }
    rejected.over_size += made == quota_decision::reject_size ? 1 : 0;
    rejected.over_rate += made == quota_decision::reject_rate ? 1 : 0;
    next->done->fail(quota_error(made, replica_.spec.name, limits, size.bytes, *rule_));
  }
  proposals.erase(proposals.begin(), next);
  if (rejected.over_size + rejected.over_rate > 0) actors::add_to_kind(replica_.spec.app, rejected);
  if (!proposals.empty() && now >= overdue_check_at_) fail_overdue(proposals, now);
  is_holding_ = !proposals.empty();
  return admitted;
}

/// Before the deadline, so that a caller on another node learns that the command was not applied.
void group_quota::fail_overdue(std::vector<propose_request>& proposals, clock::time_point now) {
  overdue_check_at_ = now + overdue_check_interval;
  std::erase_if(proposals, [&](const propose_request& r) {
    const bool has_waited = now - r.came >= overdue_check_interval / 2;
    if (!has_waited || r.deadline > overdue_check_at_ + overdue_check_interval) return false;
    r.done->fail({error_code::overloaded,
                  "the command timed out while group '" + replica_.spec.name +
                      "' waited to learn whether it is within its size quota (size_max)",
                  {},
                  error_reason::size_quota});
    return true;
  });
}

void group_quota::applied() {
  if (std::exchange(is_holding_, false)) actors::send(replica_.host.self, actors::flush{});
}

clock::time_point group_quota::next_deadline() const {
  return is_holding_ ? overdue_check_at_ : clock::time_point::max();
}

quota_status group_quota::status(clock::time_point now) {
  if (!state_) return {};
  refresh();
  auto shown = known_;
  if (shown.limits.size_max) {
    const auto size = state_->size();
    shown.size = size.bytes;
    shown.is_size_exact = size.is == persistence::size_reading::quality::exact;
  }
  if (rule_) shown.write_rate = rule_->write_rate(now);
  return shown;
}

}  // namespace troupe::groups
