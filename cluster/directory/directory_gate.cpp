#include "cluster/directory/directory_gate.hpp"

namespace troupe::groups {
namespace {

class directory_gate final : public request_gate {
 public:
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
  error stamp(std::vector<raft::bytes>& /*commands*/) override { return {}; }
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
};

}  // namespace

std::shared_ptr<request_gate> make_directory_gate() {
  return std::make_shared<directory_gate>();
}

}  // namespace troupe::groups
