// session: the commands that an SDK sends to the simulator
// (docs/specification/worker-protocol.md#the-simulator). Each is one line of JSON, and gets one
// line back.
#pragma once

#include <iosfwd>
#include <map>
#include <memory>
#include <nlohmann/json.hpp>
#include <optional>
#include <set>
#include <string>

#include "apps/simulator/worker_trial.hpp"

namespace troupe::simulated {

class session {
 public:
  session(std::istream& in, std::ostream& out) : in_(in), out_(out) {}

  /// Until the input ends.
  void serve();

 private:
  using json = nlohmann::json;

  /// Of the exploration that is in progress.
  struct exploration {
    testing::explore_options options{};
    // The names that its runs have shown so far.
    std::set<std::string> steps{};
    std::set<std::string> handlers{};
    durable::explorer::trial_order order{};
    durable::explorer::trial_result* result = nullptr;
  };

  /// Executes commands until one is `last`, and returns that one without a reply.
  json serve_until(std::string_view last);
  void reply(const json& body);
  json execute(const json& command);
  http_cluster& cluster();
  void stop_cluster();

  json start(const json& command);
  json run(const json& command);
  void send(const json& request);
  json change_node(const json& command);

  json explore(const json& command);
  std::unique_ptr<durable::explorer::trial_result> run_trial(durable::explorer::trial_order order);
  json begin_plan(const json& command);
  void note(const json& line);
  void emit(json event);

  std::istream& in_;
  std::ostream& out_;
  std::optional<exploration> exploring_;
  std::unique_ptr<http_cluster> cluster_;
  std::optional<time_skipper> skipper_;
  std::optional<worker_trial> trial_;
  std::map<std::uint64_t, std::uint64_t> requests_;  ///< the cluster's ID for each of the SDK
  duration next_check_{};
  json events_ = json::array();
  bool has_events_ = false;
};

}  // namespace troupe::simulated
