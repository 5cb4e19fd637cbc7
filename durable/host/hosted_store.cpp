#include "durable/host/hosted_store.hpp"

#include <algorithm>
#include <atomic>

#include "codec/group_name.hpp"
#include "durable/host/shard_gate.hpp"
#include "groups/processing/processor_host.hpp"
#include "node/node_internals.hpp"

namespace troupe::durable {
namespace {

/// The driver needs only its name.
std::shared_ptr<const app_definition> app_without_actors(const std::string& name) {
  auto app = std::make_shared<app_definition>();
  app->name = name;
  return app;
}

/// Its gate lets the store's plain requests pass untouched.
class store_replica final : public hosted_store, public shard_gate, private store_listener {
 public:
  store_replica(const std::string& group, const host_services& node, const store_maker& make)
      : shard_gate(app_without_actors(group), group, node, {}), store_(make(*this)) {}

  /// Keeps this object alive.
  std::shared_ptr<processor> store() { return {shared_from_this(), store_.get()}; }

  void call(call_command command, const propose_options& options, completion done) override {
    propose(std::move(command), options, std::move(done));
  }

  std::function<void()> watch(const std::string& account, const poll_query& wanted,
                              const query_options& options, completion done) override {
    if (!may_wait(wanted)) return poll(wanted, options, std::move(done));
    const auto wait = services().begin_wait(account, group_name(), wanted, std::move(done));
    if (!wait) return {};
    wait->on_end(poll(wanted, options, wait->finisher()));
    return wait->canceller();
  }

  std::function<void()> poll(const poll_query& wanted, const query_options& options,
                             completion done) override {
    if (is_recording_) return shard_gate::poll(wanted, options, std::move(done));
    auto first = wanted;
    first.wait_ms = 0;
    propose_options starting;
    starting.timeout = std::min(starting.timeout, options.timeout);
    const std::shared_ptr<store_replica> self(shared_from_this(), this);
    call({.name = std::string(record_events_call)}, starting,
         [self, first, options, done = std::move(done)](result started) {
           if (started) {
             self->is_recording_ = true;
             return self->query(first, options, done);
           }
           // The caller sent a read, which is always safe to repeat.
           auto why = std::move(started).error();
           if (why.code == error_code::outcome_unknown) why.code = error_code::read_timed_out;
           done(raft::unexpected(std::move(why)));
         });
    return {};
  }

  void release_polls() override { drain(); }

  screened screen_command(raft::bytes command, const std::string& user) override {
    if (!needs_stamp(command.view())) return command;
    return shard_gate::screen_command(std::move(command), user);
  }
  screened screen_query(raft::bytes request, const std::string& /*user*/) override {
    return request;
  }

  bool hold_query(const raft::bytes& request, const query_options& options,
                  completion& done) override {
    if (is_recording_ || operation_of(request.view()) != operation::poll) return false;
    const auto decoded = decode_query(request.view());
    if (decoded) poll(std::get<poll_query>(*decoded), options, std::move(done));
    return decoded.has_value();
  }

  error stamp(std::vector<raft::bytes>& commands) override {
    const auto is_new = [this](const raft::bytes& command) { return needs_stamp(command.view()); };
    return std::ranges::any_of(commands, is_new) ? shard_gate::stamp(commands) : error{};
  }
  [[nodiscard]] bool needs_stamp(std::string_view command) const override {
    return operation_of(command).has_value();
  }
  [[nodiscard]] bool may_apply_late(const raft::entries& /*committed*/) const override {
    return polls().size() == 0;
  }
  [[nodiscard]] bool allows_sessions() const override { return true; }
  [[nodiscard]] bool is_unused() const override { return false; }
  [[nodiscard]] std::string not_ready() const override { return {}; }

 private:
  [[nodiscard]] bool may_wait(const poll_query& query) const override {
    // The store rejects a longer name at once, and the poll table must not keep it.
    constexpr std::size_t name_bytes_max = 8'192;
    return query.wait_ms != 0 && query.actor.type.size() + query.actor.key.size() <= name_bytes_max;
  }

  /// Unlike an app, a restored store runs at once: expiring a key has no effect outside it.
  [[nodiscard]] shard_status status_for_driver(const replica_view& replica) const override {
    auto status = *replica.status;
    status.origin = replica.agreement.lineage;
    return status;
  }

  void committed(const store_commit& commit) override {
    if (commit.is_reloaded || commit.cursor.epoch != 0) is_recording_ = commit.cursor.epoch != 0;
    observe(commit.status, commit.is_reloaded);
    if (commit.is_reloaded) return polls().committed({.is_reloaded = true});
    polls().keys_changed(commit.keys, commit.cursor);
  }
  void leadership_changed(bool is_leading) override { set_leading(is_leading); }

  const std::unique_ptr<processor> store_;
  std::atomic<bool> is_recording_{false};
};

}  // namespace

error add_store(node& to, const std::string& group, const store_maker& make) {
  auto& parts = to.inside();
  const auto host = std::make_shared<store_replica>(group, host_services::of(to), make);
  auto failed = parts.add({.name = group,
                           .id = codec::group_id_of(group),
                           .make_processor = groups::host_maker(host->store(), parts.queries),
                           .gate = host});
  if (failed.code == error_code::ok) host->start(parts.system());
  return failed;
}

std::shared_ptr<hosted_store> find_store(node& on, const std::string& group) {
  const auto entry = on.inside().groups->find(group);
  auto* const host = entry ? dynamic_cast<store_replica*>(entry->gate()) : nullptr;
  return host == nullptr ? nullptr : std::shared_ptr<hosted_store>(host->shared_from_this(), host);
}

}  // namespace troupe::durable
