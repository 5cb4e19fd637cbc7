// told_directory: a directory whose state the test writes, and which records convergence reports.
#pragma once

#include "cluster/directory/cluster_directory.hpp"

namespace troupe::testing {

struct told_directory : groups::cluster_directory {
  placement::directory state;
  std::vector<placement::report_converged> reports;
  std::vector<std::function<void(groups::directory_result)>> unanswered;
  mutable std::size_t reads = 0;

  void read(const std::function<void(const placement::directory&)>& reader) const override {
    ++reads;
    reader(state);
  }
  [[nodiscard]] placement::placement_mode mode() const override { return state.mode; }
  void propose(const placement::command& command, std::optional<raft::term>,
               std::function<void(groups::directory_result)> done) override {
    reports.push_back(std::get<placement::report_converged>(command));
    unanswered.push_back(std::move(done));
  }

  std::shared_ptr<processor> make_processor() override { return nullptr; }
  [[nodiscard]] std::shared_ptr<const placement::directory> snapshot() const override { return {}; }
  [[nodiscard]] std::optional<groups::group_route> route(const std::string&) const override {
    return {};
  }
  [[nodiscard]] std::optional<raft::term> leading_term() const override { return {}; }
  [[nodiscard]] std::uint64_t now_ms() const override { return 0; }
  std::shared_ptr<void> subscribe(std::function<void(const groups::directory_change&)>) override {
    return nullptr;
  }
  void catch_up(std::function<void(error)>, std::chrono::milliseconds) override {}
};

}  // namespace troupe::testing
