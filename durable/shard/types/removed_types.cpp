#include "durable/shard/types/removed_types.hpp"

#include <vector>

#include "durable/encoding/value_reader.hpp"
#include "durable/shard/queues/backlogs.hpp"
#include "durable/shard/types/type_options.hpp"

namespace troupe::durable {

schema with_removed_parts(schema newest, const schema& earlier) {
  newest.actors.insert(earlier.actors.begin(), earlier.actors.end());
  newest.structs.insert(earlier.structs.begin(), earlier.structs.end());
  return newest;
}

schema without_removed_parts(schema stored, const schema& newest) {
  std::erase_if(stored.actors, [&](const auto& one) { return !newest.actors.contains(one.first); });
  std::erase_if(stored.structs,
                [&](const auto& one) { return !newest.structs.contains(one.first); });
  return stored;
}

error type_in_use(const schema& next, const actor_address& actor) {
  return {error_code::invalid_argument,
          "app " + next.app + ": actor type " + actor.type + " is missing in version " +
              std::to_string(next.version) + ", but " + actor.type + '/' + printable(actor.key) +
              " exists; keep the type, or delete its actors or runs first",
          {}};
}

error check_removed_types(const state_view& view, const schema& stored, const schema& next) {
  error why;
  for (const auto& type : stored.actors) {
    if (next.actors.contains(type.first)) continue;
    const auto prefix = actor_key(type.first, {});
    view.scan(prefix, prefix, [&](std::string_view key, std::string_view /*value*/) {
      why = type_in_use(next, {type.first, std::string(key.substr(prefix.size()))});
      return false;
    });
  }
  return why;
}

void drain_removed_types(shard_write& w, const schema& stored, const schema& next) {
  std::vector<actor_address> waiting;
  for (const auto& [name, type] : stored.actors) {
    if (!is_removed_type(w.mode, next, name)) continue;
    // For shard_write::awaits_type(). Without actors, the type's indexes are empty.
    w.batch.put(row_key(row_kind::type_options).append(name), encode_fields(type_options{}));
    auto prefix = row_key(row_kind::backlog);
    append_sized(prefix, name);
    w.batch.scan(prefix, prefix, [&](std::string_view /*key*/, std::string_view value) {
      waiting.push_back(decode_row<backlog>(value).actor);
      return true;
    });
  }
  for (const auto& actor : waiting) end_pause(w, actor);
}

}  // namespace troupe::durable
