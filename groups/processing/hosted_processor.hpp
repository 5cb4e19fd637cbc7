// hosted_processor: makes every call into a processor object for one start of its replica: the
// batch, its commit and the hooks. It is also the one place that reads the processor's options.
// Independent of actors, threads and clocks.
//
// Every function that adds a processor builds a kind_definition (node/adding_groups.cpp), and each
// replica gets a group_spec that spawns its processor's actor. A user's actor creates its processor
// only in its first turn, so the options are not in that spec. This class declares them on the
// replica's monitored_state, where the group actor and the FSM caller look.
#pragma once

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>

#include "actors/applying/monitored_state.hpp"
#include "actors/applying/processor_time.hpp"
#include "actors/messages.hpp"
#include "troupe/processor.hpp"

namespace troupe::groups {

/// A processor object, and what its hosts share. A replica may start again while its former host is
/// still inside apply(), so the hosts are numbered, and only the newest may call the processor.
struct served_processor {
  explicit served_processor(std::shared_ptr<processor> p);
  /// Passes the options that concern the group actor and the FSM caller on to them.
  void declare_options(actors::monitored_state& data) const;

  const std::shared_ptr<processor> object;
  const bool loads_aside;
  const bool may_block;
  const bool never_blocks;  ///< false if it `may_block`
  const bool followers_may_lag;
  const bool followers_may_apply_late;

  std::timed_mutex busy;
  actors::processor_time calls{*object};  ///< requires `busy`
  std::atomic<std::uint64_t> newest_host{0};
  std::atomic<raft::term> leading_term;  ///< none unless leader_stopped() is due
  std::uint32_t abandoned_calls = 0;     ///< the monitor's count when this was made
};

/// Not thread-safe, except that retire() may overlap load(). The exceptions of hooks go to the
/// replica's monitor.
class hosted_processor {
 public:
  /// Takes the processor over from its former host. Call load() first.
  hosted_processor(std::shared_ptr<served_processor> served,
                   std::shared_ptr<actors::monitored_state> data);
  /// Ends the calls of frees_space() first, so that none of them destroys the processor.
  ~hosted_processor() { data_->set_frees_space({}); }
  hosted_processor(const hosted_processor&) = delete;
  hosted_processor& operator=(const hosted_processor&) = delete;

  [[nodiscard]] const served_processor& served() const { return *served_; }
  [[nodiscard]] const actors::monitored_state& data() const { return *data_; }

  /// Calls loaded(). The scans of a processor that `loads_aside` throw once this host is retired or
  /// replaced, or `is_cancelled` returns true. Then the result is false: make no further calls.
  bool load(const std::function<bool()>& is_cancelled = {});
  /// Applies the commands in one write, and commits it with the applied index. After each command
  /// but the last, `is_turn_over(count)` may leave the rest for another batch. Returns none while
  /// the store is stalled: call commit() after a pause. Only one batch is in flight at a time.
  std::optional<actors::apply_done> apply(const actors::apply_batch& batch,
                                          const std::function<bool(std::size_t)>& is_turn_over);
  std::optional<actors::apply_done> commit();
  /// True once after a batch that was applied and not committed, which leaves the processor's
  /// memory ahead of the state. Call load() before the next batch.
  [[nodiscard]] bool take_need_to_load();
  void role_changed(const member_state& now);
  /// Calls leader_stopped() if the replica leads, unless a newer host will.
  void retire();

 private:
  class exclusive_use;

  // These three require an exclusive_use.
  std::optional<actors::apply_done> try_commit();
  void stop_leading();
  template <class Hook>
  void run_hook(const char* name, const Hook& hook) const;

  actors::apply_done finish();

  const std::shared_ptr<served_processor> served_;
  const std::shared_ptr<actors::monitored_state> data_;
  const std::uint64_t number_;
  bool has_loaded_ = false;
  bool needs_load_ = false;

  // The batch in flight, if `write_` is set.
  std::unique_ptr<persistence::state_write> write_;
  persistence::applied_change change_;
  actors::apply_done done_;
  bool wants_next_due_ = false;
};

}  // namespace troupe::groups
