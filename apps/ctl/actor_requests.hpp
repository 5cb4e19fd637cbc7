// actor_requests: the calls and lists that the commands for actors and for workflows share.
// Independent of how their results are printed.
#pragma once

#include <cstdint>
#include <functional>
#include <limits>
#include <string>
#include <vector>

#include "apps/ctl/commands.hpp"

namespace troupe::apps {

struct actor_arguments {
  std::string app;
  std::string type;
  std::string key;
  std::string name;
  std::string message;  ///< JSON, or "-" for stdin
  std::string idempotency_key;
  std::string cursor;
  std::string timer;
  std::string table;
  std::string tenant;  ///< for a key that names none
  std::uint64_t limit = std::numeric_limits<std::uint64_t>::max();
  std::string prefix;
  std::vector<std::string> conditions;  ///< FIELD=VALUE
  bool wants_states = false;

  [[nodiscard]] std::string type_target() const;
  [[nodiscard]] std::string target() const;
};

/// Adds the arguments APP and TYPE, and optionally KEY.
void add_address_arguments(CLI::App& to, actor_arguments& given, bool has_key);
/// Adds --prefix and --limit.
void add_list_options(CLI::App& to, actor_arguments& given);
void add_idempotency_option(CLI::App& to, actor_arguments& given);
std::string random_idempotency_key();

/// Runs the command or query `given.name`, with an idempotency key.
raft::expected<nlohmann::json, failure> send_to_actor(session& s, const actor_arguments& given);

/// The state is null unless it was asked for.
using actor_visitor = std::function<void(const nlohmann::json& key, const nlohmann::json& state)>;
/// Visits the matching actors in the order of their keys, page by page.
outcome visit_actors(session& s, const actor_arguments& given, const actor_visitor& each);

}  // namespace troupe::apps
