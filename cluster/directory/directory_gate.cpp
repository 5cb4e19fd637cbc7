#include "cluster/directory/directory_gate.hpp"

#include <utility>

#include "cluster/placement/format/entries.hpp"

namespace troupe::groups {
namespace {

class directory_gate final : public request_gate {
 public:
  explicit directory_gate(std::shared_ptr<const cluster_directory> cluster)
      : cluster_(std::move(cluster)) {}

  screened screen_command(raft::bytes /*command*/, const std::string& /*user*/) override {
    return denied();
  }
  screened screen_query(raft::bytes /*request*/, const std::string& /*user*/) override {
    return denied();
  }
  bool hold_query(const raft::bytes& /*request*/, const query_options& /*options*/,
                  completion& /*done*/) override {
    return false;
  }
  /// The nodes' times differ: one that restarts while the directory is idle misses that period. An
  /// entry with a later time than the leader's would make the nodes that it recorded as down look
  /// as if they had been down for the difference.
  error stamp(std::vector<raft::bytes>& commands) override {
    if (!cluster_->leading_term()) {
      return {error_code::no_leader, "the leader has not applied the earlier entries yet", {}};
    }
    const auto now_ms = cluster_->now_ms();
    for (auto& command : commands) {
      if (const auto entry = placement::decode_entry(command.view())) {
        command = raft::bytes(placement::encode_entry(now_ms, entry->command));
      }
    }
    return {};
  }
  void agreed(const codec::agreement& /*on*/) override {}
  void configured(const raft::configuration& /*members*/) override {}
  [[nodiscard]] bool is_unused() const override { return true; }
  [[nodiscard]] std::string not_ready() const override { return {}; }
  void drain() override {}
  void stop() override {}

 private:
  static screened denied() {
    return raft::unexpected(
        error{error_code::refused, "the directory is internal; use `troupectl placement`", {}});
  }

  std::shared_ptr<const cluster_directory> cluster_;
};

}  // namespace

std::shared_ptr<request_gate> make_directory_gate(
    std::shared_ptr<const cluster_directory> cluster) {
  return std::make_shared<directory_gate>(std::move(cluster));
}

}  // namespace troupe::groups
