#include "groups/processing/hosted_processor.hpp"

#include <chrono>
#include <exception>
#include <utility>

#include "actors/apply_command.hpp"
#include "actors/logging.hpp"
#include "codec/prefetch.hpp"

namespace troupe::groups {
namespace {

/// Thrown out of loaded() by a scan that ends early, which would otherwise look complete.
struct load_cancelled {};

/// The view that loaded() gets. Its scans end early once the load is no longer wanted, so that
/// neither a successor nor a stopping node waits for millions of keys.
class loading_view final : public persistence::state_view {
 public:
  loading_view(const state_view& whole, actors::apply_monitor& monitor,
               std::function<bool()> is_wanted)
      : whole_(whole), monitor_(monitor), is_wanted_(std::move(is_wanted)) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    monitor_.note_step();
    return whole_.get(key);
  }
  void scan(std::string_view prefix, std::string_view from,
            const persistence::key_visitor& visit) const override {
    whole_.scan(prefix, from, while_wanted(visit));
    if (!is_wanted_()) throw load_cancelled{};
  }
  void scan_reverse(std::string_view prefix, std::string_view before,
                    const persistence::key_visitor& visit) const override {
    whole_.scan_reverse(prefix, before, while_wanted(visit));
    if (!is_wanted_()) throw load_cancelled{};
  }
  [[nodiscard]] persistence::status read_status() const override { return whole_.read_status(); }

 private:
  [[nodiscard]] persistence::key_visitor while_wanted(const persistence::key_visitor& visit) const {
    return [this, &visit](auto key, auto value) {
      monitor_.note_step();
      return is_wanted_() && visit(key, value);
    };
  }

  const state_view& whole_;
  actors::apply_monitor& monitor_;
  std::function<bool()> is_wanted_;
};

actors::apply_done replaced_by_newer_host() {
  actors::apply_done done;
  done.status = {persistence::status_code::fenced, "the processor has another host"};
  return done;
}

}  // namespace

served_processor::served_processor(std::shared_ptr<processor> p)
    : object(std::move(p)),
      loads_aside(dynamic_cast<const troupe::loads_aside*>(object.get()) != nullptr),
      may_block(object->may_block()),
      never_blocks(!may_block &&
                   dynamic_cast<const troupe::never_blocks*>(object.get()) != nullptr),
      followers_may_lag(object->followers_may_lag()),
      followers_may_apply_late(object->followers_may_apply_late()) {}

void served_processor::declare_options(actors::monitored_state& data) const {
  using timing = actors::monitored_state::timing;
  data.set_follower_options(followers_may_lag, followers_may_apply_late);
  data.set_frees_space([held = std::weak_ptr(object)](std::string_view command) {
    const auto alive = held.lock();
    return alive && alive->frees_space(command);
  });
  data.set_time_use(calls.is_timed() ? timing::timed : timing::none);
}

/// Holds the processor for one host. False if a newer host has it, which may load for a long time.
class hosted_processor::exclusive_use {
 public:
  exclusive_use(served_processor& served, std::uint64_t host)
      : busy_(served.busy, std::defer_lock) {
    constexpr std::chrono::milliseconds recheck{5};
    // The holder is an older host that leaves soon, or a newer one.
    while (served.newest_host == host && !busy_.try_lock_for(recheck)) {
    }
    if (busy_ && served.newest_host != host) busy_.unlock();
  }
  explicit operator bool() const { return busy_.owns_lock(); }

 private:
  std::unique_lock<std::timed_mutex> busy_;
};

hosted_processor::hosted_processor(std::shared_ptr<served_processor> served,
                                   std::shared_ptr<actors::monitored_state> data)
    : served_(std::move(served)), data_(std::move(data)), number_(++served_->newest_host) {
  served_->declare_options(*data_);
}

template <class Hook>
void hosted_processor::run_hook(const char* name, const Hook& hook) const {
  try {
    const actors::processor_call call(data_->monitor(), actors::activity::hook);
    hook();
  } catch (const load_cancelled&) {
    actors::log_debug("loading a processor was cancelled because its replica exited");
  } catch (const std::exception& e) {
    data_->note_hook_exception(name, e.what());
  } catch (...) {
    data_->note_hook_exception(name, "not a std::exception");
  }
}

bool hosted_processor::load(const std::function<bool()>& is_cancelled) {
  const exclusive_use use(*served_, number_);
  if (!use) return false;
  if (!std::exchange(has_loaded_, true)) stop_leading();  // a former host may have led
  const auto is_wanted = [&] {
    if (!served_->loads_aside) return true;
    return served_->newest_host == number_ && !(is_cancelled && is_cancelled());
  };
  served_->calls.loaded();
  // Outside the hook, which would swallow a failure here and leave the processor unloaded.
  const auto view = data_->view();
  run_hook("loaded",
           [&] { served_->object->loaded(loading_view(*view, data_->monitor(), is_wanted)); });
  return is_wanted();
}

std::optional<actors::apply_done> hosted_processor::apply(
    const actors::apply_batch& batch, const std::function<bool(std::size_t)>& is_turn_over) {
  const exclusive_use use(*served_, number_);
  if (!use) return replaced_by_newer_host();
  const auto& commands = batch.commands;
  const actors::command_applier call = [this](const command& c, state_batch& data) {
    return served_->calls.apply(c, data);
  };
  write_ = batch.data->begin();
  wants_next_due_ = batch.wants_next_due;
  auto& replies = done_.replies;
  replies.reserve(commands.size());
  for (std::size_t i = 0; i < commands.size(); ++i) {
    if (i > 0 && is_turn_over(i)) break;
    if (const auto ahead = i + codec::prefetch_distance; ahead < commands.size()) {
      codec::prefetch(commands[ahead].data.view());
    }
    replies.push_back(actors::apply_command(commands[i], *write_, call));
    if (!replies.back().success && !write_->read_status().ok()) break;
  }
  change_ = batch.change_at(replies.size());
  done_.applied = change_.index;
  done_.status = write_->read_status();
  if (done_.status.ok()) return try_commit();
  // A command that failed alone has left nothing behind, like every command that throws.
  needs_load_ = replies.size() > 1 || (!replies.empty() && replies.front().success);
  return finish();
}

std::optional<actors::apply_done> hosted_processor::commit() {
  const exclusive_use use(*served_, number_);
  if (use) return try_commit();
  done_ = replaced_by_newer_host();
  return finish();
}

std::optional<actors::apply_done> hosted_processor::try_commit() {
  done_.status = write_->commit(change_);
  if (done_.status.code() == persistence::status_code::stalled) {
    data_->monitor().note_step();
    return std::nullopt;
  }
  needs_load_ = !done_.status.ok();
  if (needs_load_) return finish();
  run_hook("committed", [&] { served_->object->committed(); });
  if (wants_next_due_ && served_->calls.is_timed()) {
    run_hook("next_due", [&] { served_->calls.find_due(*data_->view(), done_.next_due); });
  }
  return finish();
}

actors::apply_done hosted_processor::finish() {
  write_.reset();
  return std::exchange(done_, {});
}

bool hosted_processor::take_need_to_load() {
  return std::exchange(needs_load_, false);
}

void hosted_processor::role_changed(const member_state& now) {
  const exclusive_use use(*served_, number_);
  if (!use) return;
  run_hook("member_changed", [&] { served_->object->member_changed(now); });
  if (now.is_leader && now.term == served_->leading_term.load()) return;
  stop_leading();
  if (!now.is_leader) return;
  served_->leading_term = now.term;
  run_hook("leader_started", [&] { served_->object->leader_started(now.term); });
}

void hosted_processor::stop_leading() {
  if (served_->leading_term.exchange({}).is_none()) return;
  run_hook("leader_stopped", [&] { served_->object->leader_stopped(); });
}

void hosted_processor::retire() {
  // Taking the next number also cancels a load.
  auto newest = number_;
  if (!served_->newest_host.compare_exchange_strong(newest, number_ + 1)) return;
  if (served_->leading_term.load().is_none()) return;
  if (const exclusive_use last(*served_, number_ + 1); last) stop_leading();
}

}  // namespace troupe::groups
