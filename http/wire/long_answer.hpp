// long_answer: builds a response that grows with the data on a worker thread, so that it does not
// block a socket thread. Independent of the content.
//
//   bound   a server builds 2 responses at once, and 62 wait. Tenants take turns. Beyond that the
//           tenant that has the most gets `overloaded`, and beyond 128 every tenant
#pragma once

#include <cstddef>
#include <functional>
#include <utility>

#include "http/wire/exchange.hpp"

namespace troupe::http {

/// This many hosts, services or groups are serialized within a few milliseconds.
constexpr std::size_t told_at_once_max = 1'000;

/// An exchange that has worker threads for slow responses.
class answers_aside {
 public:
  answers_aside() = default;
  answers_aside(const answers_aside&) = delete;
  answers_aside& operator=(const answers_aside&) = delete;
  virtual ~answers_aside() = default;
  /// Like exchange::post(), on a worker thread. Responds with `overloaded` if the queue is full.
  virtual void post_aside(std::function<void()> work) = 0;
  /// The same, but may return false in place of that response.
  [[nodiscard]] virtual bool try_post_aside(std::function<void()> work) {
    post_aside(std::move(work));
    return true;
  }
};

/// Without worker threads, the work is posted to the connection's strand.
inline void post_aside(const exchange_ptr& call, std::function<void()> work) {
  auto* const aside = dynamic_cast<answers_aside*>(call.get());
  aside != nullptr ? aside->post_aside(std::move(work)) : call->post(std::move(work));
}

/// Runs `work`, which responds with `things` items: immediately if they are few.
template <class Work>
void answer_telling(std::size_t things, const exchange_ptr& call, Work&& work) {
  things <= told_at_once_max ? work() : post_aside(call, std::forward<Work>(work));
}

/// The same for callers on other threads: on the connection's strand if they are few.
template <class Work>
void post_telling(std::size_t things, const exchange_ptr& call, Work&& work) {
  if (things <= told_at_once_max) return call->post(std::forward<Work>(work));
  post_aside(call, std::forward<Work>(work));
}

}  // namespace troupe::http
