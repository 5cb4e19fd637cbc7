#include "bench/durable/closed_loop.hpp"

#include <algorithm>
#include <random>
#include <stdexcept>
#include <utility>

namespace troupe::bench {

closed_loop::closed_loop(const call_settings& settings)
    : settings_(settings),
      is_put_(settings.operation.starts_with("put")),
      starts_runs_(settings.starts_runs()),
      shares_counter_(settings.keys == 1 && !is_put_ && !starts_runs_),
      first_visit_(std::random_device()() % settings.keys),
      next_run_(clock::now().time_since_epoch() / std::chrono::microseconds{1}),
      clients_(settings.clients),
      numbers_(settings.keys) {
  if (settings.keys < settings.clients && !shares_counter_) {
    throw std::runtime_error("--keys is less than --clients");
  }
}

std::optional<std::uint64_t> closed_loop::begin(std::size_t client) {
  constexpr std::uint64_t stride = 2'654'435'761;  // a prime, so all keys take turns
  const auto own_keys = (settings_.keys - client + settings_.clients - 1) / settings_.clients;
  const std::lock_guard lock(mutex_);
  auto& state = clients_[client];
  state.sent = clock::now();
  const bool is_done =
      settings_.fill ? state.requests == own_keys
                     : state.sent - started_ >= std::chrono::duration<double>(settings_.seconds);
  if (is_done || !failure_.empty()) return std::nullopt;
  if (starts_runs_) {
    // Scatters the keys like random IDs, without repeats, among numbers that JavaScript can hold.
    constexpr std::uint64_t odd = 0x9E37'79B9'7F4B;
    ++state.requests;
    return state.key = next_run_++ * odd % (std::uint64_t{1} << 48U);
  }
  if (shares_counter_) {
    ++state.requests;
    return 0;
  }
  const auto visit = (first_visit_ * (client + 1) + state.requests++) % own_keys;
  return state.key = visit * stride % own_keys * settings_.clients + client;
}

void closed_loop::complete(std::size_t client, std::uint64_t number) {
  std::unique_lock lock(mutex_);
  const auto state = clients_[client];
  const auto now = clock::now();
  const std::chrono::duration<double> span(settings_.seconds);
  ++responses_;
  if (settings_.warmup_seconds == 0 || (now >= started_ && now - started_ <= span)) {
    completed_ = now;
    latencies_.record(now - state.sent);
  }
  if (starts_runs_) {
    lock.unlock();
    if (number == state.key + settings_.steps) return;
    return fail("run " + std::to_string(state.key) + " returned " + std::to_string(number));
  }
  if (shares_counter_) return shared_values_.push_back(number);
  const auto before = std::exchange(numbers_[state.key], number);
  lock.unlock();
  const bool is_right = is_put_       ? number > before
                        : before != 0 ? number == before + 1
                                      : number > (settings_.fill ? 0 : 1);
  if (is_right) return;
  fail("key " + std::to_string(state.key) + " returned " + std::to_string(number) +
       (before == 0 ? "; was it filled?" : " after " + std::to_string(before)));
}

void closed_loop::fail(const std::string& why) {
  const std::lock_guard lock(mutex_);
  if (failure_.empty()) failure_ = settings_.operation + ": " + why;
}

measurements closed_loop::finish() const {
  const std::lock_guard lock(mutex_);
  if (!failure_.empty()) throw std::runtime_error(failure_);
  if (latencies_.count() == 0) throw std::runtime_error("no response in the measured time");
  auto values = shared_values_;
  std::ranges::sort(values);
  const auto gap = std::ranges::adjacent_find(values, [](auto a, auto b) { return b != a + 1; });
  if (gap != values.end()) {
    throw std::runtime_error("the counter skipped or repeated a value at " + std::to_string(*gap));
  }
  const auto measured = static_cast<double>(latencies_.count());
  const auto ms = [this](double fraction) {
    return std::chrono::duration<double, std::milli>(latencies_.percentile(fraction)).count();
  };
  return {{"requests", responses_},
          {"per_second", measured / std::chrono::duration<double>(completed_ - started_).count()},
          {"p50_ms", ms(0.5)},
          {"p99_ms", ms(0.99)}};
}

}  // namespace troupe::bench
