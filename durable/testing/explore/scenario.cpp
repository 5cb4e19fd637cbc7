#include "durable/testing/explore/scenario.hpp"

#include <algorithm>

namespace troupe::durable::explorer {
namespace {

void check_upgrade(const app_definition& from, const app_definition& to) {
  if (to.name != from.name || to.shard_count != from.shard_count) {
    throw misuse{"may_upgrade: the app must keep its name and its number of shards"};
  }
  if (to.version <= from.version || to.oldest_version > from.version) {
    throw misuse{"may_upgrade: the next app needs a version above " + std::to_string(from.version) +
                 ", and an oldest_version that is not above it"};
  }
  const auto conflict = check_compatible(from.schema, to.schema);
  if (conflict.code != error_code::ok) throw misuse{"may_upgrade: " + conflict.message};
}

}  // namespace

program::program(const app& given) : source(given) {
  auto defined = source.definition();
  if (!defined) throw misuse{defined.error().message};
  definition = *std::move(defined);
}

receiver scenario::receiver_of(std::string_view actor_type, const type_info& message) const {
  for (const auto& one : programs) {
    const auto* actor = one->definition->find_actor(actor_type);
    if (actor == nullptr) continue;
    for (const auto& [name, handler] : actor->handlers) {
      if (handler.is_public && &handler.message() == &message) return {one->definition.get(), name};
    }
  }
  throw misuse{"the app has no actor type " + std::string(actor_type) +
               " whose `api` lists this C++ type of " + std::string(message.name)};
}

void scenario::check_actor(const type_info& state) const {
  const auto has_it = [&](const auto& one) {
    const auto* actor = one->definition->find_actor(state.name);
    return actor != nullptr && (actor->is_workflow || &actor->state() == &state);
  };
  if (std::ranges::none_of(programs, has_it)) {
    throw misuse{"the app does not have this C++ type as its actor type " +
                 std::string(state.name)};
  }
}

void scenario::check_effect(const std::string& name) const {
  if (last().find_effect(name) == nullptr) throw misuse{"the app has no effect " + name};
}

void scenario::check() const {
  if (programs.size() > 1) check_upgrade(first(), last());
  for (const auto& source : calls) {
    const auto name =
        source.actor_type + '.' + receiver_of(source.actor_type, *source.message).handler;
    if (source.keys.empty()) throw misuse{"may_call: give " + name + " at least one key"};
    for (const auto& key : source.keys) {
      const auto problem = check_key("may_call: a key of " + name, key);
      if (problem.code != error_code::ok) throw misuse{problem.message};
    }
  }
  for (const auto& one : invariants) {
    check_actor(*one.state);
    if (last().find_actor(one.state->name)->is_workflow) {
      throw misuse{"always: a workflow has no state to check; query its status after run()"};
    }
  }
  for (const auto& stub : stubs) check_effect(stub.name);
  for (const auto& name : failing_effects) check_effect(name);
}

}  // namespace troupe::durable::explorer
