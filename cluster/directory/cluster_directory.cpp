#include "cluster/directory/cluster_directory.hpp"

#include <algorithm>
#include <random>
#include <utility>

#include "cluster/directory/directory_processor.hpp"
#include "cluster/directory/directory_view.hpp"
#include "cluster/directory/shared_reads.hpp"
#include "cluster/placement/format/entries.hpp"
#include "cluster/placement/wording.hpp"
#include "codec/group_name.hpp"
#include "groups/requests/timed_backend.hpp"

namespace troupe::groups {
namespace {

directory_result result_of_entry(const directory_view& view, const result& replied) {
  if (!replied) return {replied.error(), std::nullopt};
  if (replied->data.view().empty()) return {};
  const auto why = placement::decode_rejection(replied->data.view());
  if (!why) return {{error_code::refused, why.error().what, {}}, std::nullopt};
  std::string message;
  view.read([&](const placement::directory& state) { message = placement::describe(*why, state); });
  return {{error_code::refused, std::move(message), {}}, *why};
}

/// The query may have been served by another node's replica.
error result_of_catch_up(const directory_view& view, const result& replied) {
  if (!replied) return replied.error();
  const auto clock = placement::decode_clock(replied->data.view());
  if (clock && clock->position.index <= view.index()) return {};
  return {error_code::read_timed_out, "this node's replica of the directory is behind", {}};
}

error node_has_stopped() {
  return {error_code::shutting_down, "the node is stopping", {}};
}

/// Every wait of a native client looks up its group first, so one tenant can cause a flood.
std::shared_ptr<shared_reads> reads_through(const std::weak_ptr<group_backend>& weak) {
  return std::make_shared<shared_reads>(
      [weak](std::chrono::milliseconds timeout, completion done) {
        const auto backend = weak.lock();
        if (!backend) return done(raft::unexpected(node_has_stopped()));
        backend->query(std::string(codec::directory_group_name), {}, {timeout}, std::move(done));
      },
      [weak](std::function<void()> task) {
        const auto backend = weak.lock();
        backend ? call_after(*backend, std::chrono::milliseconds{1}, std::move(task)) : task();
      });
}

class replicated_directory final : public cluster_directory {
 public:
  explicit replicated_directory(std::weak_ptr<group_backend> backend)
      : backend_(std::move(backend)) {}

  [[nodiscard]] std::shared_ptr<processor> make_processor() override {
    return make_directory_processor(view_);
  }

  void read(const std::function<void(const placement::directory&)>& reader) const override {
    view_->read(reader);
  }
  [[nodiscard]] std::shared_ptr<const placement::directory> snapshot() const override {
    return view_->snapshot();
  }

  [[nodiscard]] std::optional<group_route> route(const std::string& group) const override {
    std::optional<group_route> found;
    const auto wanted = codec::split_exact_name(group);
    view_->read([&](const placement::directory& state) {
      const auto* id = wanted.id.is_none() ? placement::lookup(state.group_ids, group) : &wanted.id;
      if (id == nullptr || !state.groups.contains(*id)) return;
      found = {*id, state.groups.at(*id).possible_voters};
      std::ranges::stable_partition(found->nodes, [&](raft::node_id voter) {
        const auto* node = placement::lookup(state.nodes, voter);
        return node != nullptr && !node->is_down();
      });
    });
    return found;
  }

  [[nodiscard]] placement::placement_mode mode() const override {
    auto found = placement::placement_mode::every_node;
    view_->read([&](const placement::directory& state) { found = state.mode; });
    return found;
  }
  [[nodiscard]] std::uint64_t last_removal() const override { return view_->last_removal(); }
  [[nodiscard]] std::optional<raft::term> leading_term() const override {
    return view_->leading_term();
  }
  [[nodiscard]] std::uint64_t now_ms() const override { return view_->now_ms(); }

  [[nodiscard]] std::shared_ptr<void> subscribe(directory_view::listener listener) override {
    return view_->subscribe(std::move(listener));
  }

  void propose(const placement::command& command, std::optional<raft::term> expected_term,
               std::function<void(directory_result)> done) override {
    const auto backend = backend_.lock();
    if (!backend) return done({node_has_stopped(), std::nullopt});
    propose_options options;
    options.expected_term = expected_term;
    backend->propose(name_, raft::bytes(placement::encode_entry(now_ms(), command)), options,
                     [view = view_, done = std::move(done)](const result& replied) {
                       done(result_of_entry(*view, replied));
                     });
  }

  void catch_up(std::function<void(error)> done, std::chrono::milliseconds timeout) override {
    reads_->read(timeout, [view = view_, done = std::move(done)](const result& replied) {
      done(result_of_catch_up(*view, replied));
    });
  }

 private:
  std::string name_{codec::directory_group_name};
  std::weak_ptr<group_backend> backend_;
  std::shared_ptr<shared_reads> reads_ = reads_through(backend_);
  std::shared_ptr<directory_view> view_ = std::make_shared<directory_view>();
};

}  // namespace

raft::group_id draw_group_id() {
  thread_local std::random_device random;
  std::uniform_int_distribution<std::uint64_t> ids(placement::directory_group.value() + 1);
  return raft::group_id{ids(random)};
}

std::shared_ptr<cluster_directory> make_cluster_directory(std::weak_ptr<group_backend> backend) {
  return std::make_shared<replicated_directory>(std::move(backend));
}

}  // namespace troupe::groups
