// Implements app_client::list().
#include <optional>
#include <utility>

#include "actors/callback.hpp"
#include "actors/gather.hpp"
#include "codec/group_name.hpp"
#include "durable/api/app_client.hpp"
#include "durable/api/gathered_pages.hpp"
#include "durable/api/retries.hpp"
#include "durable/api/shard_map.hpp"
#include "durable/encoding/value_reader.hpp"

namespace troupe::durable {
namespace {

struct pending_list : std::enable_shared_from_this<pending_list> {
  pending_list(group of, std::shared_ptr<shard_map> known, retries timing, actors_query wanted,
               std::function<void(outcome<actors_reply>)> then)
      : app(std::move(of)),
        shards(std::move(known)),
        attempts(std::move(timing)),
        query(std::move(wanted)),
        done(std::move(then)) {}

  void attempt() {
    const auto any = shards->find_prefix(app, query.type, query.prefix);
    const query_options options{attempts.begin_attempt()};
    const raft::bytes request(encode(query));
    const actors::gather<gathered_pages> all(
        [self = shared_from_this(), any](gathered_pages p) { self->attempted(any, std::move(p)); });
    const auto add = [limit = query.limit](auto& pages, const result& r) { pages.add(r, limit); };
    if (any.tenants) return any.shard.query(request, options, all.callback(add));
    for (std::uint32_t shard = 0; shard < any.shard_count; ++shard) {
      app.sibling(codec::shard_group_name(app.name(), shard, any.shard_count))
          .query(request, options, all.callback(add));
    }
  }

  void attempted(const shard_target& used, gathered_pages pages) {
    if (pages.replies == used.shard_count) return confirm_count(used, std::move(pages.total));
    if (!used.may_be_wrong(pages.failure.code)) return failed(pages.failure);
    shards->correct(app, used, pages.failure, attempts.begin_attempt(),
                    [self = shared_from_this()](const error& still) {
                      still.code == error_code::ok ? self->attempt() : self->failed(still);
                    });
  }

  /// After an app has grown from two shards to four, the first two still respond.
  void confirm_count(const shard_target& used, actors_reply page) {
    if (used.shard_count == 1) return actors::call_back(done, std::move(page));
    const error unchanged{error_code::unknown_group, {}, {}};
    shards->correct(app, used, unchanged, attempts.begin_attempt(),
                    [self = shared_from_this(), page = std::move(page)](const error& why) mutable {
                      if (why.code == error_code::ok) return self->attempt();
                      if (is_retriable(why.code)) return self->failed(why);
                      actors::call_back(self->done, std::move(page));
                    });
  }

  void failed(const error& why) {
    const auto again = [self = shared_from_this()] { self->attempt(); };
    if (is_transient(why.code) && attempts.schedule(again)) return;
    actors::call_back(done, raft::unexpected(why));
  }

  group app;
  std::shared_ptr<shard_map> shards;
  retries attempts;
  actors_query query;
  std::function<void(outcome<actors_reply>)> done;
};

const type_info& without_optional(const type_info* type) {
  return type->kind == type_kind::optional ? type->element() : *type;
}

/// A time is encoded as a bare number, so a shard cannot notice that it has another unit.
bool has_unit_of_field(const type_info& actor, const field_equals& condition) {
  for (const auto& field : actor.fields) {
    if (condition.type == nullptr || field.name != condition.field) continue;
    const auto& stored = without_optional(&field.type());
    const auto& given = without_optional(condition.type);
    return stored.unit_num == given.unit_num && stored.unit_den == given.unit_den;
  }
  return true;
}

}  // namespace

void app_client::list(const type_info& actor, const actor_filter& wanted,
                      std::function<void(outcome<actors_reply>)> done) const {
  actors_query query{std::string(actor.name), wanted.from, wanted.limit, wanted.prefix};
  query.wants_states = wanted.states;
  for (const auto& condition : wanted.where) {
    if (!has_unit_of_field(actor, condition)) {
      const auto why = printable(condition.field) + ": the value must have the field's unit";
      return actors::call_back(done,
                               raft::unexpected(error{error_code::invalid_argument, why, {}}));
    }
    query.conditions.push_back({condition.field, condition.value});
  }
  std::make_shared<pending_list>(app_, shards_, retries(timing_, wanted.timeout), std::move(query),
                                 std::move(done))
      ->attempt();
}

}  // namespace troupe::durable
