// model_run: what a worker keeps of one live run, as
// docs/specification/worker-protocol.md#live-runs describes it.
// Independent of exchanges and of how attempts run.
//
// Its function follows a plan such as "ee|sg": it starts the steps of one round together, and waits
// for all of them. A step's check depends on the order of all earlier deliveries.
//
//   e  an effect    o  one that must run at most once    l  one with a limit
//   s  a sleep      g  a signal      c  a call           k  a child with the plan "l|o"
//
// The round "r" restarts the run with the rest of its plan, after "@" and the function's time. The
// run is stuck if it then continues at an earlier time.
#pragma once

#include <deque>
#include <map>
#include <set>

#include "tests/durable/workers/worker_shard.hpp"

namespace troupe::durable::worker_test {

class model_run {
 public:
  static constexpr std::size_t permits = 2;

  struct attempt {
    int step = 0;
    int number = 0;
    bool is_at_most_once = false;
  };

  explicit model_run(std::string key, bool offers = false)
      : key_(std::move(key)), offers_(offers) {}

  /// Takes the records of a turn, and returns the attempts that it confirms.
  std::vector<attempt> take(const json& records);
  /// The worker's estimate of cluster time, for the deliveries that follow.
  void set_clock(std::int64_t now_ms) { clock_ms_ = now_ms; }
  void end_attempt(int number, bool has_failed);
  /// Runs the function until it waits, and returns the records that have not been sent.
  json take_unsent();
  /// Whether it has attempts, or results that it has not sent.
  [[nodiscard]] bool is_busy() const;

 private:
  struct model_step {
    char kind = 0;        ///< 0 until the function has started it
    std::string check{};  ///< empty until it has a record
    int attempts = 0;
    int arrival = 0;  ///< 0 until it has ended
    bool is_ready = false;
    bool is_lost = false;
    bool is_running = false;
    bool is_offer = false;  ///< its first attempt, until that is confirmed or declined
  };

  void take_record(const json& record);
  void begin(const json& start);
  void start_step(char kind);
  /// Null if the function has to wait.
  [[nodiscard]] json next_delivery() const;
  void deliver(const json& record);
  void end_step(int number, const std::string& state);
  void run_function();

  std::string key_;
  bool offers_;
  std::string plan_;  ///< what is left of it
  std::map<int, model_step> steps_;
  std::int64_t clock_ms_ = 0;
  std::int64_t time_ms_ = 0;  ///< the function's
  int started_ = 0;
  int arrivals_ = 0;
  std::set<int> awaited_;
  std::set<int> signals_;  ///< the numbers of their records
  int cancellation_ = 0;   ///< likewise
  bool is_cancelled_ = false;
  bool has_ended_ = false;
  std::string order_;
  std::deque<json> replayed_;
  json unsent_ = json::array();
  std::vector<attempt> unconfirmed_;
};

}  // namespace troupe::durable::worker_test
