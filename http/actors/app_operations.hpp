// app_operations: the routes that change an app for an operator: pausing, purging and deleting
// actors, cancelling work, and resolving dead letters. Independent of permissions: all of them are
// for administrators.
#pragma once

#include "http/actors/app_request.hpp"

namespace troupe::http {

// Each is a POST below /admin/v1/apps/{app}/.

/// `idempotency_key` may be empty.
void control_actor(const exchange_ptr& call, const app_ptr& app, durable::actor_action action,
                   const std::string& idempotency_key);
/// For the app, or for its `type`. Resuming the app also makes every actor that a shard has paused
/// try again.
void set_app_paused(const exchange_ptr& call, const app_ptr& app, bool is_paused);
void cancel_effect(const exchange_ptr& call, const app_ptr& app);
/// One by its ID, those that match a filter, or all.
void resolve_dead_letters(const exchange_ptr& call, const app_ptr& app, bool retry);
/// A GET with the same filters. Its `until` limits a resolution to the letters that it has counted.
void count_dead_letters(const exchange_ptr& call, const app_ptr& app);
/// Only for a worker app. The preview is a GET, and changes nothing.
void activate_app_version(const exchange_ptr& call, const app_ptr& app, bool is_preview);
/// For a command without parameters, whose reply is a shard_status.
void command_all_shards(const exchange_ptr& call, const app_ptr& app,
                        const durable::shard_command& command);

}  // namespace troupe::http
