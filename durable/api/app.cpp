#include "troupe/app.hpp"

#include <limits>

#include "codec/group_name.hpp"
#include "durable/api/declaration_warnings.hpp"
#include "durable/effects/effect_attempt.hpp"
#include "durable/encoding/schema_builder.hpp"
#include "durable/encoding/value_reader.hpp"
#include "durable/ownership.hpp"
#include "durable/protocol.hpp"

namespace troupe {

namespace {

void check_lifetime(const std::string& option, std::chrono::milliseconds time) {
  if (time >= std::chrono::seconds{1} && time <= std::chrono::days{3650}) return;
  throw std::invalid_argument(option + " is " + std::to_string(time.count()) +
                              " ms; it must be from 1 s to 3650 days");
}

void check_app_options(const std::string& name, const app_options& options) {
  if (!codec::is_valid_group_name(name)) {
    throw std::invalid_argument(
        "the name is invalid; use a letter, then letters, digits, '_' or '-', at most 64 bytes");
  }
  // migrate() takes an int.
  if (options.oldest_version < 1 || options.oldest_version > options.version ||
      options.version > std::numeric_limits<std::int32_t>::max()) {
    throw std::invalid_argument("version is " + std::to_string(options.version) +
                                " and oldest_version is " + std::to_string(options.oldest_version) +
                                "; they must satisfy 1 <= oldest_version <= version < 2^31");
  }
  const auto ttl = options.idempotency_key_ttl;
  if (ttl < std::chrono::seconds{1} || ttl > std::chrono::days{365}) {
    throw std::invalid_argument("idempotency_key_ttl is " + std::to_string(ttl.count()) +
                                " ms; it must be from 1 s to 365 days");
  }
  check_lifetime("workflow_retention", options.workflow_retention);
}

void check_effect_options(const durable::effect_definition& effect) {
  using namespace std::chrono_literals;
  const auto& options = effect.options;
  const auto require = [&](bool is_valid, const std::string& option, std::int64_t value,
                           const std::string& rule) {
    if (is_valid) return;
    throw std::invalid_argument("effect '" + effect.name + "': " + option + " is " +
                                std::to_string(value) + rule);
  };
  require(options.timeout >= 1ms && options.timeout <= 24h, "timeout", options.timeout.count(),
          " ms; it must be from 1 ms to 24 hours");
  require(options.retries.value_or(0) >= 0, "retries", options.retries.value_or(0),
          "; it must be 0 or more, or unset for no limit");
  constexpr int concurrency_max = 1024;
  require(options.concurrency >= 1 && options.concurrency <= concurrency_max, "concurrency",
          options.concurrency, "; it must be from 1 to " + std::to_string(concurrency_max));
  const auto longest = options.retry_delay_max;
  require(longest >= 1ms && longest <= 6h, "retry_delay_max", longest.count(),
          " ms; it must be from 1 ms to 6 hours");
  require(options.retry_delay_min >= 1ms && options.retry_delay_min <= longest, "retry_delay_min",
          options.retry_delay_min.count(),
          " ms; it must be from 1 ms to retry_delay_max, which is " +
              std::to_string(longest.count()) + " ms");
  require(options.retry_period >= 0ms && options.retry_period <= std::chrono::days{30},
          "retry_period", options.retry_period.count(), " ms; it must be from 0 to 30 days");
}

std::uint32_t checked_shard_count(const std::string& name, int count, int least) {
  if (count < least || !durable::is_valid_shard_count(static_cast<std::uint32_t>(count))) {
    throw std::invalid_argument(name + " is " + std::to_string(count) +
                                "; it must be a power of two from " + std::to_string(least) +
                                " to " + std::to_string(durable::shard_count_max));
  }
  return static_cast<std::uint32_t>(count);
}

void check_tenant_options(const std::string& name, bool has_shards) {
  if (has_shards) {
    throw std::invalid_argument(
        "shard_per_tenant() takes the place of shards() and shards_max(); remove one of them");
  }
  if (!codec::is_valid_kind(name)) {
    throw std::invalid_argument("with shard_per_tenant(), this name is reserved; choose another");
  }
}

durable::schema schema_of_app(const durable::app_definition& app) {
  durable::schema described;
  described.app = app.name;
  described.version = app.version;
  described.idempotency_key_ttl_ms = static_cast<std::uint64_t>(app.idempotency_key_ttl.count());
  durable::schema_builder types(described);
  for (const auto& [name, actor] : app.actors) {
    auto& entry = described.actors[name];
    entry.state = types.add(actor.state());
    entry.event = types.add(actor.event());
    entry.indexes = actor.indexes;
    entry.expiry_ms = static_cast<std::uint64_t>(actor.expiry.count());
    entry.is_workflow = actor.is_workflow;
    entry.retries_exceptions = actor.retries_exceptions;
    entry.shard_separator = actor.shard_separator;
    for (const auto& [message, handler] : actor.handlers) {
      entry.handlers[message] = {types.add(handler.message()), types.add(handler.result()),
                                 handler.is_public, handler.is_query};
    }
  }
  for (const auto& [name, effect] : app.effects) {
    described.effects[name] = {types.add(effect.request()), types.add(effect.result())};
  }
  return described;
}

template <class Definition>
durable::by_name<Definition> index_definitions(const std::string& what,
                                               const std::vector<Definition>& all) {
  durable::by_name<Definition> indexed;
  for (const auto& one : all) {
    if (!indexed.emplace(one.name, one).second) {
      throw std::invalid_argument(what + " '" + one.name +
                                  "' is added twice; remove or rename one");
    }
  }
  return indexed;
}

}  // namespace

void app::add_effect(durable::effect_definition added) {
  added.name = added.request().name;
  added.response_name = durable::response_name_of(added.result());
  durable::catch_permanent_errors(added);
  effects_.push_back(std::move(added));
}

void app::add_start(durable::schema_start added, durable::type_getter type, const void* message) {
  try {
    added.message = raft::bytes(durable::encode_or_fail("the message", type(), message));
    starts_.push_back(std::move(added));
  } catch (const std::exception& e) {
    start_error_ = "the start '" + added.name + "' of " + added.type + "/" +
                   durable::printable(added.key) + ": " + e.what();
  }
}

outcome<std::shared_ptr<const durable::app_definition>> app::definition() const {
  try {
    check_app_options(name_, options_);
    if (actors_.empty()) {
      throw std::invalid_argument("it has no actor types; call actors<...>() or workflows<...>()");
    }
    if (!start_error_.empty()) throw std::invalid_argument(start_error_);
    for (const auto& actor : actors_) {
      if (actor.expiry.count() != 0) check_lifetime("the expiry of " + actor.name, actor.expiry);
    }
    for (const auto& effect : effects_) check_effect_options(effect);
    auto defined = std::make_shared<durable::app_definition>();
    defined->name = name_;
    defined->version = options_.version;
    defined->oldest_version = options_.oldest_version;
    defined->idempotency_key_ttl = options_.idempotency_key_ttl;
    defined->shard_count = checked_shard_count("shards", shard_count_, 1);
    if (shards_max_) {
      defined->shards_max = checked_shard_count("shards_max", *shards_max_, shard_count_);
    }
    if (has_tenants_) check_tenant_options(name_, shard_count_ != 1 || shards_max_);
    defined->actors = index_definitions("actor type", actors_);
    defined->effects = index_definitions("effect", effects_);
    durable::require_listed_members(*defined);
    defined->schema = schema_of_app(*defined);
    defined->schema.workflow_retention_ms =
        static_cast<std::uint64_t>(options_.workflow_retention.count());
    defined->schema.starts = starts_;
    defined->schema.has_tenants = has_tenants_;
    const auto size =
        durable::check_value_size("the schema", durable::encode_schema(defined->schema).size());
    if (size.code != error_code::ok) throw std::length_error(size.message);
    auto problem = durable::check_schema(defined->schema);
    if (problem.code == error_code::ok && has_tenants_) {
      problem = durable::check_tenant_schema(defined->schema);
    }
    if (problem.code != error_code::ok) throw std::invalid_argument(problem.message);
    return {std::move(defined)};
  } catch (const std::logic_error& e) {
    return raft::unexpected(
        error{error_code::invalid_argument, "app '" + name_ + "': " + e.what(), {}});
  }
}

}  // namespace troupe
