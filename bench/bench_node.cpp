#include "bench/bench_node.hpp"

#include <atomic>
#include <future>
#include <nlohmann/json.hpp>

#include "bench/named_key_value.hpp"
#include "processors/key_value_messages.hpp"

namespace troupe::bench {
namespace {

std::atomic<std::size_t> leaderships;

class load_processor : public named_key_value {
 public:
  using named_key_value::named_key_value;
  void leader_started(raft::term /*term*/) override { ++leaderships; }
  void leader_stopped() override { --leaderships; }
};

/// Has a deadline that no measurement reaches.
class timed_load_processor final : public load_processor, public timed {
 public:
  using load_processor::load_processor;
  [[nodiscard]] std::optional<time_point> next_due(const state_view& /*view*/) const override {
    return time_point(std::chrono::years{1'000});
  }
  void expire(const command& /*entry*/, state_batch& /*batch*/) override {}
};

std::shared_ptr<processor> make_load_processor(const std::string& group, bool is_timed) {
  if (is_timed) return std::make_shared<timed_load_processor>(group);
  return std::make_shared<load_processor>(group);
}

}  // namespace

std::size_t groups_led() {
  return leaderships;
}

std::string load_group_name(std::size_t number, bool is_of_kind) {
  return (is_of_kind ? "load:" : "load-") + std::to_string(number);
}

raft::expected<std::unique_ptr<bench_node>, std::string> bench_node::start(node_options options,
                                                                           std::size_t groups,
                                                                           bool is_timed) {
  auto opened = node::open(std::move(options));
  if (!opened) return raft::unexpected(opened.error().setting + ": " + opened.error().message);
  std::unique_ptr<bench_node> started(new bench_node(std::move(*opened)));
  for (std::size_t i = 0; i < groups; ++i) {
    const auto added = started->node_->add(make_load_processor(load_group_name(i), is_timed));
    if (added.code != error_code::ok) return raft::unexpected(added.message);
  }
  if (groups > 0) return started;
  const auto added = started->node_->add_kind("load", [is_timed](const std::string& group) {
    return make_load_processor(group, is_timed);
  });
  if (added.code != error_code::ok) return raft::unexpected(added.message);
  return started;
}

std::string bench_node::change(const std::string& verb, std::size_t first, std::size_t count) {
  constexpr std::chrono::minutes timeout{10};
  constexpr std::size_t changes_max = 10'000;
  namespace kv = processors::kv;
  const std::string value(256, 'v');
  const std::string command = kv::encode(kv::put{"key", value, {}});
  std::string failure;
  for (const auto end = first + count; first < end && failure.empty();) {
    std::vector<std::future<error>> changes;
    std::vector<std::future<result>> writes;
    for (const auto batch_end = std::min(end, first + changes_max); first < batch_end; ++first) {
      const auto group = load_group_name(first, true);
      if (verb == "create") changes.push_back(node_->create_group(group, timeout));
      if (verb == "remove") changes.push_back(node_->catalog().remove_group(group, timeout));
      if (verb == "write") writes.push_back(node_->group(group).propose(command, {timeout, {}}));
    }
    for (auto& each : changes) {
      if (const auto why = each.get(); why.code != error_code::ok) failure = why.message;
    }
    for (auto& each : writes) {
      if (const auto written = each.get(); !written) failure = written.error().message;
    }
  }
  return failure;
}

bool bench_node::is_ready() {
  const auto answered = std::make_shared<std::promise<bool>>();
  auto ready = answered->get_future();
  node_->readiness([answered](const auto& reasons) { answered->set_value(reasons.empty()); });
  return ready.get();
}

groups_summary bench_node::summary() {
  const auto answered = std::make_shared<std::promise<node_status>>();
  auto status = answered->get_future();
  node_->status([answered](node_status s) { answered->set_value(std::move(s)); });
  groups_summary found;
  for (const auto& g : status.get().groups) {
    ++found.groups;
    if (g.core.soft.role == raft::role::leader) ++found.leading;
    if (g.core.soft.leader.is_none()) ++found.without_leader;
    if (g.core.quiesced) ++found.quiesced;
    found.terms += g.core.soft.term.value();
  }
  return found;
}

void bench_node::stop() {
  node_->hand_over_leadership();
  node_->stop();
}

std::string as_json(const groups_summary& s) {
  return nlohmann::json{{"groups", s.groups},
                        {"leading", s.leading},
                        {"without_leader", s.without_leader},
                        {"quiesced", s.quiesced},
                        {"terms", s.terms}}
      .dump();
}

}  // namespace troupe::bench
