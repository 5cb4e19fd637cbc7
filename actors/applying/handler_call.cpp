#include "actors/applying/handler_call.hpp"

#include <sys/syscall.h>
#include <unistd.h>

#include <algorithm>

#include "actors/applying/apply_monitor.hpp"

namespace troupe::actors {

handler_call::handler_call(handler_site site) : site_(site), call_(processor_call::current()) {
  if (call_ == nullptr) return;
  // glibc has gettid() only since 2.30.
  static thread_local const int thread = static_cast<int>(syscall(SYS_gettid));
  thread_ = thread;
  call_->set_handler(&site_);
  call_->monitor().enter_handler(*this);
}

handler_call::~handler_call() {
  if (call_ == nullptr) return;
  const bool may_continue = call_->monitor().leave_handler(*this);
  call_->set_handler(nullptr);
  if (may_continue) return;
  for (;;) ::pause();
}

bool rejects_queries(std::string_view type, std::string_view key) {
  const auto* call = processor_call::current();
  if (call == nullptr) return false;
  const auto rejected = call->monitor().rejected_queries();
  return !rejected.empty() && std::ranges::count(rejected, handler_site{type, key}.name().actor,
                                                 &handler_name::actor) > 0;
}

void allow_queries(std::string_view type, std::string_view key) {
  if (const auto* call = processor_call::current()) {
    call->monitor().allow_queries(handler_site{type, key}.name().actor, call->at().index);
  }
}

}  // namespace troupe::actors
