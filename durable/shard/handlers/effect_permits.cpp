// The parts of work_run that keep the permit of a C++ effect. Its row has the limit as `sender`,
// and a `tag` while it holds a permit.
//
// At a rate, each attempt spends a permit. The run gets the first one. The shard asks for the
// others, because an effect can outlive its run. For that, `reply_row` has the next request: a
// run_note whose number counts the permits, and whose tag is the effect's ID once it has been sent.
#include <string>
#include <utility>

#include "codec/feature.hpp"
#include "durable/api/define_actor.hpp"
#include "durable/effects/retry_stop.hpp"
#include "durable/shard/handlers/work_run.hpp"
#include "durable/workflow/permits.hpp"

namespace troupe::durable {
namespace {

run_note next_request_of(const work_item& effect) {
  if (effect.reply_row.empty()) return {};
  return decode_or_fail<run_note>("the request for a permit", effect.reply_row);
}

/// `about` is an effect or a grant.
work_item message_to_limit(const shard_write& w, const work_item& about, std::string_view name,
                           const run_note& note) {
  return {.time_ms = w.now_ms(),
          .actor = about.sender,
          .sender = about.actor,
          .name = std::string(name),
          .payload = encode_value(note)};
}

}  // namespace

bool work_run::spend_permit(work_item effect) {
  remove_effect(w_, effect);
  auto request = next_request_of(effect);
  const auto tag = std::exchange(effect.tag, {});
  if (tag.empty()) {
    request.tag = std::to_string(effect.id);
    auto asked = request;
    if (w_.supports(codec::feature::retries_first)) asked.max |= retry_request_bit;
    messages_.push(message_to_limit(w_, effect, acquire_name, asked));
  } else {
    request.tag.clear();
    ++request.number;
    messages_.push(message_to_limit(w_, effect, release_name, note_of_attempt(tag)));
  }
  effect.reply_row = encode_value(request);
  put_effect(w_, effect);
  return !tag.empty();
}

void work_run::receive_permit(const work_item& grant) {
  ++rows_;
  const auto granted = decode_or_fail<run_note>("the permit", grant.payload);
  auto effect = find_work(w_.batch, row_kind::effect, std::stoull(granted.tag));
  // A purge or a rescue may have lost the effect's own release.
  if (!effect || effect->actor != grant.actor || effect->sender != grant.sender) {
    return messages_.push(message_to_limit(w_, grant, release_name, {granted.tag}));
  }
  // A request that was repeated can be granted twice.
  if (!effect->tag.empty() || next_request_of(*effect).number != granted.number) return;
  remove_effect(w_, *effect);
  effect->tag = granted.tag;
  put_effect(w_, *effect);
  written_bytes_ += size_of(*effect);
  add_effect(w_, {.kind = work_kind::effect,
                  .id = w_.take_id(),
                  .time_ms = w_.now_ms(),
                  .actor = effect->actor,
                  .name = std::string(retry_wake_name),
                  .payload = granted.tag,
                  .effect_key = effect->effect_key});
}

void work_run::return_permit(work_item& effect) {
  const auto tag = effect.tag.empty() ? next_request_of(effect).tag : effect.tag;
  if (!tag.empty()) messages_.push(message_to_limit(w_, effect, release_name, {tag}));
  effect.sender = {};
  effect.tag.clear();
  effect.reply_row.clear();
}

}  // namespace troupe::durable
