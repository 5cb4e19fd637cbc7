// The parts of worker_host that accept registrations and share them with the other nodes.
#include <algorithm>
#include <atomic>

#include "actors/gather.hpp"
#include "durable/encoding/value_reader.hpp"
#include "durable/host/worker_host.hpp"
#include "durable/shard/types/worker_versions.hpp"
#include "durable/workers/engine_choice.hpp"

namespace troupe::durable {
namespace {

/// An app's name follows. The request is a key for worker_host::fetch(), and the response the
/// registration's JSON, or empty.
constexpr std::string_view registration_part = "#registration ";
constexpr std::uint64_t enrolment_ms = 10'000;

/// With the stored schema of the same version, or else with the newest.
error compare_with_stored(const registration& own, const versions_reply& all) {
  const auto same = all.schemas.find(own.schema.version);
  const auto& bytes = same != all.schemas.end() ? same->second : all.schemas.rbegin()->second;
  const auto stored = decode_schema(bytes);
  if (!stored) return stored.error();
  auto conflict = check_compatible(*stored, own.schema, removals::allowed);
  if (conflict.code != error_code::ok) return conflict;
  if (same == all.schemas.end() || bytes == own.encoded_schema) return {};
  return {error_code::invalid_argument,
          "app " + stored->app + ": the schema differs from the stored version " +
              std::to_string(stored->version) +
              "; undo this change, or give the app a version above " +
              std::to_string(all.schemas.rbegin()->first),
          {}};
}

error superseded_by(std::uint32_t active, const schema& own) {
  const auto version = std::to_string(own.version);
  return {error_code::term_mismatch,
          "version " + std::to_string(active) + " of app " + own.app +
              " is active, and this worker has " + version +
              "; to go back, run: troupectl app activate " + own.app + ' ' + version,
          {}};
}

}  // namespace

struct worker_host::enrolment {
  registration_ptr app;
  applicant from;
  std::function<void(enrolment_outcome)> done;
  std::uint64_t until_ms = 0;
  // These are constant once a shard is asked to store the schema.
  enrolment_outcome outcome{};
  bool is_extension = false;
  std::atomic<std::uint32_t> declared{0};
  std::atomic<bool> has_ended{false};
};

void worker_host::enroll(registration_ptr app, applicant from,
                         std::function<void(enrolment_outcome)> done) {
  compare(std::make_shared<enrolment>(std::move(app), std::move(from), std::move(done),
                                      steady_ms() + enrolment_ms));
}

void worker_host::conclude(enrolment& e, const error& why) {
  if (e.has_ended.exchange(true)) return;
  if (why.code == error_code::ok) {
    const std::lock_guard lock(mutex_);
    std::erase_if(registrations_, [&](const auto& one) { return one->hash == e.app->hash; });
    registrations_.push_front(e.app);
    if (registrations_.size() > registrations_max) registrations_.pop_back();
  }
  e.done({why, e.outcome.change, e.app});
}

void worker_host::retry(const std::shared_ptr<enrolment>& e, const error& why,
                        std::function<void()> again) {
  constexpr std::uint64_t pause_ms = 25;
  bool is_late = why.code > error_code::unknown_group;
  update([&](std::uint64_t now_ms) {
    is_late = is_late || is_stopped_ || now_ms >= e->until_ms;
    if (!is_late) later_.emplace(now_ms + pause_ms, std::move(again));
  });
  if (!is_late) return;
  // The shards of a new app take a moment to appear.
  const bool is_new = why.code == error_code::unknown_group;
  conclude(*e,
           is_new ? error{error_code::no_leader, "app " + app_ + " has no shards yet", {}} : why);
}

void worker_host::compare(const std::shared_ptr<enrolment>& e) {
  versions([self = shared_from_this(), e](const raft::expected<versions_reply, error>& all) {
    if (!all) return self->retry(e, all.error(), [self, e] { self->compare(e); });
    const bool lacks_live_runs = needs_earlier_engine(*e->app);
    if (lacks_live_runs && is_new_version(e->app->schema.version, *all)) {
      return self->conclude(*e, live_runs_required(e->app->schema));
    }
    if (e->app->has_live_runs && !may_have_live_runs(e->app->schema.version, *all)) {
      e->app = e->app->without_live_runs;
    }
    if (all->schemas.empty()) return self->declare_first(e, 0);
    const auto conflict = compare_with_stored(*e->app, *all);
    // A worker that is already running must still be able to return its results.
    if (e->app->schema.version < all->active && !e->from.is_running &&
        !(e->from.keeps_runs && e->app->has_live_runs)) {
      return self->stand_by(e, conflict);
    }
    const auto& [newest, stored] = *all->schemas.rbegin();
    // A running worker with another schema is the one that is being replaced.
    if (e->from.is_development && !e->from.is_running && e->app->schema.version == newest &&
        all->active == newest && !lacks_live_runs) {
      return self->change_schema(e, decode_schema(stored).value(), conflict);
    }
    if (conflict.code != error_code::ok || e->app->schema.version <= newest) {
      return self->conclude(*e, conflict);
    }
    self->check_unused_types(*all, e->app->schema, [self, e](const error& why) {
      if (why.code == error_code::ok) return self->conclude(*e, why);
      self->retry(e, why, [self, e] { self->compare(e); });
    });
  });
}

void worker_host::change_schema(const std::shared_ptr<enrolment>& e, const schema& stored,
                                const error& conflict) {
  e->is_extension = true;
  // An earlier extension may not have reached every shard.
  if (conflict.code == error_code::ok) return declare_first(e, 0);
  const auto& own = e->app->schema;
  const std::string before = "the stored schema";
  const std::string after = "this worker's";
  auto difference = first_difference(stored, before, own, after);
  if (!difference) difference = first_difference(own, after, stored, before);
  e->outcome.change = difference.value_or("an option differs from " + before);
  if (check_extension(stored, own).code == error_code::ok) return declare_first(e, 0);
  conclude(*e,
           {error_code::invalid_argument,
            "the data of app " + own.app + " may not fit the changed schema: " + e->outcome.change +
                ". Undo this change, or delete all data of the app with: troupectl app remove " +
                own.app,
            {}});
}

/// Only the shards' leaders know whether the app is pinned, and their reply to a take shows it.
void worker_host::stand_by(const std::shared_ptr<enrolment>& e, const error& conflict) {
  const auto decide = [self = shared_from_this(), e, conflict](std::uint32_t newest) {
    const auto& own = e->app->schema;
    if (newest == 0) {
      const error why{error_code::no_leader, "no leader of app " + own.app + " responds", {}};
      return self->retry(e, why, [self, e] { self->compare(e); });
    }
    self->conclude(*e, newest > own.version ? superseded_by(newest, own) : conflict);
  };
  const actors::gather<std::uint32_t> all(decide);
  const auto add = [](std::uint32_t& newest, const raft::expected<take_reply, error>& reply) {
    if (reply) newest = std::max(newest, reply->newest_version);
  };
  for (const auto node : all_nodes()) {
    ask(node, {.version = e->app->schema.version, .is_gone = true}, all.callback(add));
  }
}

/// Shard 0 is first; see relay::declare().
void worker_host::declare_first(const std::shared_ptr<enrolment>& e, std::uint32_t shard) {
  const declare_command declare{
      e->app->encoded_schema,
      {shard, shard_count_},
      activation_request{e->from.account, e->from.worker, false, {}, e->is_extension}};
  send({0, shard, false, encode(declare)}, [self = shared_from_this(), e, shard](const result& r) {
    const bool is_stopped = !r && r.error().code == error_code::refused;
    if (is_stopped && e->is_extension && e->outcome.change.empty()) return self->conclude(*e, {});
    if (!r) return self->retry(e, r.error(), [self, e, shard] { self->declare_first(e, shard); });
    for (std::uint32_t other = 1; shard == 0 && other < self->shard_count_; ++other) {
      self->declare_first(e, other);
    }
    if (++e->declared == self->shard_count_) self->conclude(*e, {});
  });
}

registration_ptr worker_host::find(const std::string& key) const {
  const std::lock_guard lock(mutex_);
  const auto found = std::ranges::find_if(registrations_, [&](const auto& one) {
    return one->name() == key || hex_of_number(one->schema_hash) == key;
  });
  return found == registrations_.end() ? nullptr : *found;
}

void worker_host::share_registrations() {
  auto respond = [weak = weak_from_this()](const raft::bytes& key, const completion& done) {
    const auto self = weak.lock();
    const auto found = self ? self->find(std::string(key.view())) : nullptr;
    done(response{raft::bytes(found ? found->json : ""), {}, {}});
  };
  node_.nodes->serve(std::string(registration_part) + app_, std::move(respond));
}

void worker_host::fetch(const schema& of, std::function<void(std::string)> done) const {
  fetch(hex_of_number(hash_of_schema(encode_schema(of))), std::move(done));
}

void worker_host::fetch(const std::string& key, std::function<void(std::string)> done) const {
  using callback = std::function<void(std::string)>;
  if (const auto found = find(key)) return done(found->json);
  const actors::gather<callback> all(
      [](const callback& unused) {
        if (unused) unused({});
      },
      std::move(done));
  // The first node that has it ends the wait.
  const auto add = [all](const result& r) {
    if (!r || r->data.size() == 0) return;
    const auto first = all.update([](callback& kept) { return std::exchange(kept, {}); });
    if (first) first(std::string(r->data.view()));
  };
  for (const auto& other : node_.nodes->others()) {
    node_.nodes->ask(other.node, std::string(registration_part) + app_, raft::bytes(key),
                     std::chrono::milliseconds{500}, add);
  }
}

}  // namespace troupe::durable
