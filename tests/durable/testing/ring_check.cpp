#include "tests/durable/testing/ring_check.hpp"

#include <algorithm>
#include <array>

#include "tests/durable/testing/ring_app.hpp"

namespace troupe::durable::scenarios {
namespace {

using namespace std::chrono_literals;

class ring_run {
 public:
  ring_run(const troupe::testing::simulation_options& options, int shards)
      : sim_(ring::ring_app().shards(shards), options) {
    sim_.stub<ring::job>(&ring::run_job);
    for (int n = 1; shards > 1 && sim_.shard_of(member(0)) == sim_.shard_of(member(1)); ++n) {
      keys_[1] = std::to_string(n);
    }
  }

  ring_result run() {
    for (int i = 0; i < size; ++i) watch(i);
    for (int round = 0; round < 12; ++round) {
      for (int i = 0; i < size; ++i) send_requests(i, round);
      sim_.run_for(1ms * (round % 6));  // so that the next fault hits them at various stages
      sim_.random_faults(2s);
    }
    sim_.heal();
    expect(sim_.run_until([&] { return in_flight_ == 0; }, 2min), "calls: do not end");
    sim_.run_for(6s);
    expect(sim_.drain(20s), "queues: do not drain");
    sim_.run_for(6s);
    const auto left = sim_.pending();
    expect(left.timers == 0 && left.dead_letters == 0, "queues: do not drain");
    for (int i = 0; i < size; ++i) check_outcome(i);
    expect(std::ssize(sim_.effects<ring::job>()) == result_.steps, "effects: keys are not stable");
    for (int shard = 0; shard < sim_.shards(); ++shard) {
      expect(sim_.status_of(shard).gaps == 0, "channels: report a gap");
    }
    return result_;
  }

 private:
  static constexpr int size = 2;
  static constexpr auto call_timeout = 10min;

  /// What the clients of one actor have seen.
  struct observations {
    int started = 0;  ///< steps that may succeed
    int highest = 0;  ///< in any response so far
    std::vector<int> returned;
    std::vector<int> events;
    subscription watching;
  };

  [[nodiscard]] const std::string& key(int i) const { return keys_[i % size]; }
  ref<ring::member> member(int i) { return sim_.ref<ring::member>(key(i)); }

  void expect(bool holds, const std::string& violation) {
    if (!holds) result_.violations.insert(violation);
  }
  void trace(int number) {
    result_.trace += std::to_string(number) + '@';
    result_.trace += std::to_string(sim_.now().time_since_epoch().count()) + ' ';
  }

  void watch(int i) {
    const auto start = sim_.await(member(i).read(ring::count{}));
    seen_[i].watching = member(i).watch(start->at, [this, i](const auto& event, const cursor&) {
      seen_[i].events.push_back(event ? event->number : -1);
      trace(seen_[i].events.back());
    });
  }

  void send_requests(int i, int round) {
    step(i, {.timeout = call_timeout});
    step(i, {.idempotency_key = std::to_string(round), .timeout = call_timeout});
    ++in_flight_;
    member(i).call(ring::step{key(i + 1), true}, {.timeout = call_timeout}, [this](const auto& r) {
      --in_flight_;
      expect(!r && r.error().code == error_code::refused, "calls: wrong result");
    });
    read(i);
  }

  // A counter is linearizable if no two increments return the same value, and no response is
  // behind one that came before its request, or ahead of the increments that have started.

  void step(int i, const call_options& options) {
    ++in_flight_;
    ++seen_[i].started;
    const int before = seen_[i].highest;
    member(i).call(ring::step{key(i + 1)}, options, [this, i, before, options](const auto& r) {
      if (!observe(i, r, before + 1)) return;
      seen_[i].returned.push_back(*r);
      read(i);
      if (!options.idempotency_key.empty()) repeat(i, options, *r);
    });
  }

  void repeat(int i, const call_options& options, int first) {
    ++in_flight_;
    member(i).call(ring::step{key(i + 1)}, options, [this, first](const auto& r) {
      --in_flight_;
      expect(r && *r == first, "keyed calls: repeated");
    });
  }

  void read(int i) {
    ++in_flight_;
    const int before = seen_[i].highest;
    member(i).call(ring::count{}, {.timeout = call_timeout},
                   [this, i, before](const auto& r) { observe(i, r, before); });
  }

  bool observe(int i, const outcome<int>& r, int lowest) {
    --in_flight_;
    expect(r.has_value(), "calls: wrong result");
    if (!r) return false;
    expect(*r >= lowest && *r <= seen_[i].started, "calls: not linearizable");
    seen_[i].highest = std::max(seen_[i].highest, *r);
    trace(*r);
    return true;
  }

  void check_outcome(int i) {
    const int steps = sim_.call(member(i), ring::count{}).value();
    result_.steps += steps;
    expect(steps <= seen_[i].started, "calls: repeated");
    const auto recalled = [&](int from, const char* what) {
      return sim_.call(member(from), ring::recall{what}).value();
    };
    check_numbers("calls", seen_[i].returned, steps, false);
    check_numbers("events", seen_[i].events, steps, true);
    check_numbers("messages", recalled(i + 1, "messages"), steps, true);
    check_numbers("responses", recalled(i, "responses"), steps, true);
    check_numbers("timers", recalled(i, "timers"), steps, false);
    check_numbers("effect results", recalled(i, "results"), steps, false);
  }

  /// `numbers` must be 1 to `steps`, each once.
  void check_numbers(const std::string& what, const std::vector<int>& numbers, int steps,
                     bool is_ordered) {
    const std::set<int> distinct(numbers.begin(), numbers.end());
    const auto valid = std::ranges::count_if(distinct, [&](int n) { return n > 0 && n <= steps; });
    expect(distinct.size() == numbers.size(), what + ": repeated");
    expect(valid == steps, what + ": lost");
    expect(valid == std::ssize(distinct), what + ": from a step that did not commit");
    expect(!is_ordered || std::ranges::is_sorted(numbers), what + ": out of order");
  }

  std::array<std::string, size> keys_{"0", "1"};
  ring_result result_;
  int in_flight_ = 0;
  troupe::testing::simulation sim_;
  std::array<observations, size> seen_;
};

}  // namespace

ring_result check_ring(const troupe::testing::simulation_options& options, int shards) {
  return ring_run(options, shards).run();
}

}  // namespace troupe::durable::scenarios
