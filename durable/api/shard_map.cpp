#include "durable/api/shard_map.hpp"

#include <charconv>
#include <utility>

#include "codec/group_name.hpp"
#include "groups/requests/shard_names.hpp"

namespace troupe::durable {

shard_target shard_map::find(const group& app, const actor_address& actor) {
  std::unique_lock lock(guard_);
  const auto shard_count = static_cast<std::uint32_t>(lanes_.size());
  const auto shard = shard_count == 1 ? 0 : shard_of(actor.type, actor.key, shard_count);
  if (!lanes_[shard]) lanes_[shard] = std::make_shared<lane_pool>(random_);
  auto lanes = lanes_[shard];
  lock.unlock();
  return {app.sibling(codec::shard_group_name(app.name(), shard, shard_count)), std::move(lanes),
          shard_count};
}

void shard_map::check_count(const group& app, const shard_target& used, error why,
                            std::chrono::milliseconds timeout, std::function<void(error)> done) {
  if (count() != used.shard_count) return done({});
  auto learn = [self = shared_from_this(), assumed = used.shard_count, why = std::move(why),
                done = std::move(done)](const result& r) {
    if (!r) {
      const bool is_undecided =
          why.code == error_code::unknown_group && is_retriable(r.error().code);
      return done(is_undecided ? r.error() : why);
    }
    const auto text = r->data.view();
    std::uint32_t actual = 0;
    std::from_chars(text.data(), text.data() + text.size(), actual);
    if (!is_valid_shard_count(actual) || actual == assumed) return done(why);
    self->set_count(actual);
    done({});
  };
  app.sibling(groups::shard_count_name(app.name()))
      .query(raft::bytes(), {timeout, consistency::local}, std::move(learn));
}

void shard_map::query(const group& app, const actor_address& actor, const raft::bytes& request,
                      const query_options& options, completion done) {
  const auto to = find(app, actor);
  to.shard.query(request, options,
                 [self = shared_from_this(), app, actor, to, request, options,
                  done = std::move(done)](result r) {
                   if (r || !to.may_be_wrong(r.error().code)) return done(std::move(r));
                   self->check_count(app, to, r.error(), options.timeout, [=](error why) {
                     if (why.code != error_code::ok) return done(raft::unexpected(std::move(why)));
                     const auto again = self->find(app, actor);
                     again.shard.query(request, options, done);
                   });
                 });
}

std::uint32_t shard_map::count() const {
  const std::lock_guard lock(guard_);
  return static_cast<std::uint32_t>(lanes_.size());
}

void shard_map::set_count(std::uint32_t shard_count) {
  const std::lock_guard lock(guard_);
  if (lanes_.size() != shard_count) lanes_.assign(shard_count, nullptr);
}

}  // namespace troupe::durable
