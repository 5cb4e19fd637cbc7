#include "actors/applying/processor_call.hpp"

#include <unistd.h>

#include <array>
#include <csignal>
#include <cstdlib>
#include <mutex>
#include <utility>
#include <vector>

#include "actors/applying/apply_monitor.hpp"
#include "actors/applying/signal_safe_line.hpp"

namespace troupe::actors {
namespace {

thread_local processor_call* current_call = nullptr;

constexpr std::array fatal_signals{SIGSEGV, SIGBUS, SIGABRT, SIGFPE, SIGILL, SIGTRAP};
std::array<struct sigaction, fatal_signals.size()> earlier_handlers{};

/// A stack overflow leaves no stack for the handler, so each thread has a spare one.
class signal_stack {
 public:
  signal_stack() {
    stack_t installed{};
    if (sigaltstack(nullptr, &installed) != 0 || (installed.ss_flags & SS_DISABLE) == 0) return;
    memory_.resize(std::size_t{64} << 10U);
    const stack_t spare{memory_.data(), 0, memory_.size()};
    sigaltstack(&spare, nullptr);
  }
  ~signal_stack() {
    const stack_t none{nullptr, SS_DISABLE, 0};
    if (!memory_.empty()) sigaltstack(&none, nullptr);
  }
  signal_stack(const signal_stack&) = delete;
  signal_stack& operator=(const signal_stack&) = delete;

 private:
  std::vector<char> memory_;
};

/// Once: a handler that runs after ours may raise another signal.
void report_current_call() {
  if (const auto* call = std::exchange(current_call, nullptr)) call->report_crash();
}

void on_fatal_signal(int signal, siginfo_t* info, void*) {
  const bool is_fault = info->si_code > 0;
  // A signal from another process says nothing about the entry.
  if (is_fault || info->si_pid == getpid()) report_current_call();
  for (std::size_t i = 0; i < fatal_signals.size(); ++i) {
    if (fatal_signals.at(i) == signal) sigaction(signal, &earlier_handlers.at(i), nullptr);
  }
  // A faulting instruction runs again, which keeps its address for the next handler.
  if (!is_fault || signal == SIGTRAP) static_cast<void>(raise(signal));
}

}  // namespace

std::string_view name_of(activity what) {
  if (what == activity::query || what == activity::pooled_query) return "a query";
  return what == activity::hook ? "a hook" : "apply";
}

processor_call::processor_call(apply_monitor& monitor, activity what, entry_id at)
    : monitor_(monitor), what_(what), at_(at), outer_(std::exchange(current_call, this)) {
  static thread_local const signal_stack spare;
  monitor_.enter(what, at.index);
}

processor_call::~processor_call() {
  current_call = outer_;
  monitor_.leave(what_);
  if (has_requested_) monitor_.release_requests();
}

processor_call* processor_call::current() {
  return current_call;
}

void processor_call::note_request() {
  if (what_ == activity::pooled_query) return;
  has_requested_ = true;
  monitor_.note_request();
}

bool processor_call::defers_proposals() {
  note_request();
  return what_ == activity::apply && monitor_.note_proposal_from_apply();
}

void processor_call::defer(clock::time_point deadline, std::function<void()> send,
                           completion fail) {
  monitor_.defer({deadline, std::move(send), std::move(fail)});
}

void processor_call::report_crash() const noexcept {
  signal_safe_line line;
  line << "group " << monitor_.name() << ": the process crashed in " << name_of(what_);
  if (what_ == activity::apply) {
    line << " at entry " << at_.index.value() << " of term " << at_.term.value();
  }
  if (handler_ != nullptr) {
    line << ", in "
         << handler_phrase(monitor_.name(), handler_->actor_text().text(),
                           handler_->handler_text().text())
                .text();
  }
  monitor_.record_crash(what_, at_, handler_);
  line << "\n";
  static_cast<void>(line.write_to(STDERR_FILENO));
}

void report_processor_crashes() {
  static std::once_flag once;
  std::call_once(once, [] {
    struct sigaction ours{};
    ours.sa_sigaction = on_fatal_signal;
    ours.sa_flags = SA_SIGINFO | SA_ONSTACK;
    sigemptyset(&ours.sa_mask);
    for (std::size_t i = 0; i < fatal_signals.size(); ++i) {
      sigaction(fatal_signals.at(i), &ours, &earlier_handlers.at(i));
    }
    static_cast<void>(std::atexit(report_current_call));
  });
}

}  // namespace troupe::actors
