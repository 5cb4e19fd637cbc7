// replay: one pass of a workflow's function over its journal. It returns the recorded results,
// starts the steps that are new, and ends at the first wait without a result. Independent of why
// the pass runs.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "durable/workflow/run_store.hpp"

namespace troupe::durable {

struct pass_result {
  enum class end : std::uint8_t { waiting, completed, failed, stuck, restarted };

  end how = end::waiting;
  std::string text{};  ///< the result, the error or the next input
  std::vector<step_number> awaited{};
  /// The code did not repeat all steps of the journal, and so has changed nothing.
  bool has_diverged = false;
};

/// The functions behind troupe::workflow and troupe::step.
class replay {
 public:
  explicit replay(run_store& store);

  /// Call it once. Throws only if this machine is out of memory or file descriptors.
  pass_result run();
  /// After a run() that ended stuck: starts the uncertain effects again on which the code has not
  /// acted. Returns whether there were any.
  bool retry_uncertain_effects() { return retry_steps(false); }
  /// Likewise after a run() that ended failed, and also for failed steps.
  bool retry_failed_steps() { return retry_steps(true); }
  [[nodiscard]] std::uint64_t progress() const { return progress_; }
  [[nodiscard]] bool has_thrown_cancelled() const { return has_thrown_cancelled_; }

  [[nodiscard]] const std::string& key() const { return store_.backend.key(); }
  [[nodiscard]] std::uint32_t version() const { return store_.state.version; }
  [[nodiscard]] std::int64_t now_ms() const { return now_ms_; }
  std::uint64_t random() { return store_.derive('r', random_numbers_++); }
  void log(std::string_view text);

  /// For a call, a send or a child.
  step_number post(step_kind kind, const type_info& actor, std::string_view key,
                   const type_info& type, const void* message);
  step_number effect(const type_info& type, const void* request, const type_info& result);
  step_number sleep(std::chrono::milliseconds time, std::string_view name = {});
  step_number signal(const type_info& type);
  [[noreturn]] void restart(const type_info& type, const void* input);

  /// Returns the step whose result arrived first.
  step_number wait(std::span<const step_number> steps);
  bool wait_for(step_number step, std::chrono::milliseconds time);
  /// After a wait has returned the step. `value` may be null.
  void read(step_number step, const type_info& type, void* value);

 private:
  /// What this pass has done with a step.
  struct step_use {
    std::uint64_t progress = 0;  ///< when it started
    bool is_returned = false;  ///< by a wait
    /// How many steps had started when it first threw; 0 if it has not.
    std::size_t thrown_at = 0;
  };

  /// A new step of a destructor, which starts only if the exception does not make the run stuck.
  struct held_step {
    step_request request;
    std::int64_t due_ms = 0;
  };

  bool retry_steps(bool includes_failed);
  [[nodiscard]] bool is_unwinding() const;
  void start_held_steps();
  void start_new_step(const step_request& request, std::int64_t due_ms);
  /// Returns 0 if the pass has ended.
  template <class Start>
  step_number start(const Start& body);
  step_number repeat_or_start(const step_request& request, std::int64_t due_ms = 0);
  /// Returns 0 if the cancellation interrupts the wait.
  step_number choose(std::span<const step_number> steps);
  [[nodiscard]] bool is_interruptible(std::span<const step_number> steps) const;
  void consume(const arrival& arrived);
  [[noreturn]] void end_pass(pass_result result);
  pass_result call_workflow();

  run_store& store_;
  journal& journal_;
  const std::size_t recorded_steps_;
  const int uncaught_exceptions_;
  std::vector<step_use> uses_;  ///< one for each step that this pass has started or repeated
  std::vector<held_step> held_;  ///< the last ones of uses_
  std::optional<pass_result> result_;
  std::int64_t now_ms_;
  std::uint32_t last_consumed_ = 0;  ///< the highest arrival number
  std::uint64_t progress_ = 0;       ///< counts waits and reads
  std::uint64_t random_numbers_ = 0;
  bool has_thrown_cancelled_ = false;
  std::size_t ignored_steps_ = 0;
};

}  // namespace troupe::durable
