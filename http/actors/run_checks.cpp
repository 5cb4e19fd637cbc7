#include "http/actors/run_checks.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

#include "actors/gather.hpp"
#include "durable/call_lookup.hpp"
#include "durable/encoding/start_signal.hpp"
#include "durable/host/worker_host.hpp"
#include "durable/workflow/live_schema.hpp"

namespace troupe::http {
namespace {

/// An earlier attempt may have passed unchecked, or under other rules. Status 400 would then
/// wrongly mean that nothing is stored.
void reject_unless_repeated(const app_ptr& app, std::uint32_t shard, durable::call_command command,
                            const propose_options& options, const error& why,
                            const completion& done) {
  if (command.idempotency_key.empty() && command.id.lane.empty()) {
    return done(raft::unexpected(why));
  }
  command.name.insert(0, 1, durable::call_lookup_mark);
  app->propose(shard, std::move(command), options, [why, done](result r) {
    if (!r && r.error().code == error_code::invalid_argument) return done(raft::unexpected(why));
    done(std::move(r));
  });
}

}  // namespace

void check_and_propose(const app_ptr& app, const durable::schema& active, std::uint32_t shard,
                       durable::call_command&& command, const propose_options& options,
                       completion done) {
  using std::chrono::milliseconds;
  const auto workers = app->workers();
  const bool has_value = workers && durable::is_live_type(active, command.actor.type) &&
                         command.name != "cancel" && command.name != "resume" &&
                         durable::check_key("key", command.actor.key).code == error_code::ok;
  const auto version =
      has_value ? workers->checking_version(command.actor.type, active.version) : 0;
  if (version == 0) return app->propose(shard, std::move(command), options, std::move(done));

  const auto began = std::chrono::steady_clock::now();
  const auto allowed = std::min<milliseconds>(options.timeout / 2, std::chrono::seconds{5});
  const actors::gather<error> all([=, done = std::move(done)](const error& why) {
    const auto used = std::chrono::floor<milliseconds>(std::chrono::steady_clock::now() - began);
    auto rest = options;
    rest.timeout -= std::min(used, allowed);
    if (why.code == error_code::ok) return app->propose(shard, command, rest, done);
    reject_unless_repeated(app, shard, command, rest, why, done);
  });
  const auto keep_first = [](error& first, const error& why) {
    if (first.code == error_code::ok) first = why;
  };
  for (auto& part : durable::parts_of_call(command.name, command.message)) {
    workers->check(version,
                   {command.actor, std::move(part.name), std::move(part.message), command.caller},
                   began + allowed, all.callback(keep_first));
  }
}

}  // namespace troupe::http
