#include "durable/api/shard_map.hpp"

#include <charconv>
#include <utility>

#include "codec/group_name.hpp"
#include "durable/ownership.hpp"
#include "groups/requests/shard_names.hpp"

namespace troupe::durable {

shard_target shard_map::find(const group& app, const actor_address& actor) {
  std::unique_lock lock(guard_);
  const auto shard_count = static_cast<std::uint32_t>(lanes_.size());
  const auto known = separators_.find(actor.type);
  auto separator = known == separators_.end() ? std::string() : known->second;
  const auto shard = shard_of(actor.type, actor.key, shard_count, separator);
  if (!lanes_[shard]) lanes_[shard] = std::make_shared<lane_pool>(random_);
  auto lanes = lanes_[shard];
  lock.unlock();
  return {app.sibling(codec::shard_group_name(app.name(), shard, shard_count)), std::move(lanes),
          shard_count, actor.type, std::move(separator)};
}

bool shard_map::learn_separator(const shard_target& used, const error& why) {
  auto actual = separator_named_by(why);
  if (!actual || *actual == used.separator) return false;
  const std::lock_guard lock(guard_);
  separators_[used.type] = *std::move(actual);
  return true;
}

void shard_map::correct(const group& app, const shard_target& used, error why,
                        std::chrono::milliseconds timeout, std::function<void(error)> done) {
  if (learn_separator(used, why) || count() != used.shard_count) return done({});
  auto learn = [self = shared_from_this(), assumed = used.shard_count, why = std::move(why),
                done = std::move(done)](const result& r) {
    if (!r) {
      const bool is_misrouted = why.code == error_code::unknown_group || separator_named_by(why);
      const bool is_undecided = is_misrouted && is_retriable(r.error().code);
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
                      const query_options& options, completion done, int corrections_max) {
  const auto to = find(app, actor);
  to.shard.query(request, options,
                 [self = shared_from_this(), app, actor, to, request, options, corrections_max,
                  done = std::move(done)](result r) {
                   if (r || corrections_max == 0 || !to.may_be_wrong(r.error().code)) {
                     return done(std::move(r));
                   }
                   self->correct(app, to, r.error(), options.timeout, [=](error why) {
                     if (why.code != error_code::ok) return done(raft::unexpected(std::move(why)));
                     self->query(app, actor, request, options, done, corrections_max - 1);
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
