#include "nacos/state/configuration/configuration_items.hpp"

#include <algorithm>
#include <array>
#include <optional>
#include <string>

#include "codec/applied_level.hpp"
#include "codec/feature.hpp"
#include "nacos/state/configuration/configuration_answers.hpp"
#include "nacos/state/configuration/configuration_state.hpp"
#include "processors/md5.hpp"
#include "processors/refusals.hpp"

namespace troupe::processors {

namespace {

namespace cfg = config;

constexpr std::array verbs{cfg::verb_publish,       cfg::verb_remove,
                           cfg::verb_remove_ids,    cfg::verb_history_trim,
                           cfg::query_get,          cfg::query_search,
                           cfg::query_list,         cfg::query_history,
                           cfg::query_history_row,  cfg::query_history_previous,
                           cfg::verb_release,       cfg::verb_release_remove,
                           cfg::query_release,      cfg::query_ids,
                           cfg::query_history_next, cfg::query_matches,
                           cfg::verb_remove_matching};

reply written(bool done, std::uint64_t existed, std::string_view md5) {
  return reply::ok(cfg::encode(cfg::write_reply{done, existed, md5}));
}

/// What stands, with the record that its texts lie in.
struct standing {
  std::string record;
  std::optional<cfg::item> item;
};

/// Nothing when the stored record cannot be read.
std::optional<standing> look_up(const persistence::state_view& view, const cfg::item_key& key) {
  standing s;
  const auto stored = view.get(cfg::item_record_key(key));
  if (!stored) return s;
  s.record = *stored;
  auto found = cfg::decode_item(s.record);
  if (!found) return std::nullopt;
  s.item = std::move(*found);
  return s;
}

const stamp& stamp_of(const cfg::release& c) {
  return c.what.stamp;
}
const stamp& stamp_of(const cfg::remove_matching& c) {
  return c.what.stamp;
}
template <class Change>
const stamp& stamp_of(const Change& c) {
  return c.stamp;
}

reply malformed_state(const cfg::item_key& key) {
  return operation_failed(
      "Configuration", "the stored record of " + std::string(key.data_id) + " has an unknown form");
}

/// The configuration as the command leaves it. Texts lie in the command and in what stood before.
cfg::item merged(const cfg::publish& c, const std::optional<cfg::item>& before) {
  cfg::item i = before.value_or(cfg::item{});
  i.key = c.key;
  i.md5 = c.md5;
  i.content_bytes = c.content.size();
  i.type = c.type;
  i.encrypted_key = c.encrypted_key;
  i.app_name = c.app_name.value_or(i.app_name);
  i.description = c.description.value_or(i.description);
  i.use = c.use.value_or(i.use);
  i.effect = c.effect.value_or(i.effect);
  i.schema = c.schema.value_or(i.schema);
  if (c.tags) i.tags = *c.tags;
  // Proposers' clocks may disagree; what clients see must not run backwards.
  i.modified_ms = std::max(i.modified_ms, c.stamp.proposer_ms);
  if (!before) {
    i.created_ms = c.stamp.proposer_ms;
    i.created_by = c.source.user;
    i.created_from = c.source.address;
  }
  return i;
}

}  // namespace

bool configuration_items::understands(std::string_view verb) const {
  return std::find(verbs.begin(), verbs.end(), verb) != verbs.end();
}

reply configuration_items::apply(const command& entry, persistence::state_batch& batch) {
  fresh_.clear();
  const auto decoded = cfg::decode_change(entry.data.view());
  if (!decoded) return operation_failed("Configuration", decoded.error().what);
  auto answer = std::visit(
      [&]<class Change>(const Change& c) {
        if constexpr (std::is_same_v<Change, cfg::history_trim>) {
          return reply::ok(cfg::encode(cfg::trim_history(batch, c)));
        } else {
          return once(c, batch);
        }
      },
      *decoded);
  if (answer.success) std::move(fresh_.begin(), fresh_.end(), std::back_inserter(news_));
  return answer;
}

template <class Change>
reply configuration_items::once(const Change& c, persistence::state_batch& batch) {
  if (auto answered = recent_.answer(batch, stamp_of(c))) return reply::ok(std::move(*answered));
  auto answer = write(c, batch);
  if (answer.success) recent_.remember(batch, stamp_of(c), answer.data);
  return answer;
}

reply configuration_items::write(const cfg::publish& c, persistence::state_batch& batch) {
  if (md5_hex(c.content) != c.md5)
    return operation_failed("Configuration", "md5: is not the one of the content");
  const auto before = look_up(batch, c.key);
  if (!before) return malformed_state(c.key);
  return publish_over(before->item, c, batch);
}

/// The digest of `c` has been verified.
reply configuration_items::publish_over(const std::optional<cfg::item>& old, const cfg::publish& c,
                                        persistence::state_batch& batch) {
  const auto standing_md5 = old ? old->md5 : std::string_view();
  if (c.expected_md5 && *c.expected_md5 != standing_md5) {
    return written(false, old ? 1 : 0, standing_md5);
  }
  auto now = merged(c, old);
  if (!old) {
    auto counters = cfg::read_item_counters(batch);
    if (counters.items >= limits_.items_max) {
      return operation_failed("Configuration", "there are " + std::to_string(limits_.items_max) +
                                                   " configurations, which is the limit");
    }
    now.id = ++counters.last_id;
    ++counters.items;
    cfg::write_counters(batch, counters);
    batch.put(cfg::item_id_key(now.id), cfg::joined(c.key));
  }

  cfg::history_row row;
  row.operation = old ? cfg::history_operation::update : cfg::history_operation::insert;
  row.source = c.source;
  row.stamped_ms = c.stamp.proposer_ms;
  row.item = old ? *old : now;
  // nacos/behaviour#configurations: the previous content; of the first publication, what it began
  // with.
  const auto previous = old ? batch.get(cfg::item_content_key(c.key)) : std::nullopt;
  cfg::append_history(batch, row, previous ? std::string_view(*previous) : c.content,
                      limits_.history);

  batch.put(cfg::item_record_key(c.key), cfg::encode_record(now));
  batch.put(cfg::item_content_key(c.key), c.content);
  fresh_.emplace_back([key = cfg::joined(c.key), md5 = std::string(c.md5)](auto& observer) {
    observer.item_put(*cfg::parse_joined(key), md5);
  });
  return written(true, old ? 1 : 0, c.md5);
}

reply configuration_items::write(const cfg::release& c, persistence::state_batch& batch) {
  const auto before = look_up(batch, c.what.key);
  if (!before) return malformed_state(c.what.key);
  if (md5_hex(c.what.content) != c.what.md5)
    return operation_failed("Configuration", "md5: is not the one of the content");
  if (c.to.kind != cfg::audience_kind::everybody) return release_to_some(c, before->item, batch);
  auto what = c.what;
  if (what.type.empty()) what.type = before->item ? before->item->type : cfg::type_default;
  if (!before->item) what.expected_md5.reset();
  return publish_over(before->item, what, batch);
}

reply configuration_items::release_to_some(const cfg::release& c,
                                           const std::optional<cfg::item>& everybodys,
                                           persistence::state_batch& batch) {
  const auto& key = c.what.key;
  const auto name = cfg::name_of(c.to);
  const auto where = cfg::release_record_key(key, name);
  const auto stored = batch.get(where);
  std::optional<cfg::item> old;
  if (stored) {
    const auto kept = cfg::decode_release(*stored);
    if (!kept) return malformed_state(key);
    old = kept->item;
  }
  if (old && c.what.expected_md5 && *c.what.expected_md5 != old->md5) {
    return written(false, 1, old->md5);
  }
  std::size_t count = 0;
  batch.scan(cfg::releases_of(key), {}, [&](auto, auto) { return ++count < cfg::releases_max; });
  if (!old && count == cfg::releases_max) {
    return operation_failed("Configuration", "there are " + std::to_string(cfg::releases_max) +
                                                 " releases for some, which is the limit");
  }
  auto now = merged(c.what, old ? old : everybodys);
  if (now.type.empty())
    now.type = old ? old->type : everybodys ? everybodys->type : cfg::type_default;
  batch.put(where, cfg::encode_record(cfg::kept_release{c.to, now}));
  batch.put(cfg::release_content_key(key, name), c.what.content);
  fresh_.emplace_back([key = cfg::joined(key), kind = c.to.kind, who = std::string(c.to.who),
                       md5 = std::string(c.what.md5)](auto& observer) {
    observer.release_put(*cfg::parse_joined(key), {kind, who}, md5);
  });
  return written(true, old ? 1 : 0, c.what.md5);
}

bool configuration_items::erase_release(const cfg::item_key& key, const cfg::audience& to,
                                        persistence::state_batch& batch) {
  const auto name = cfg::name_of(to);
  const auto where = cfg::release_record_key(key, name);
  if (!batch.get(where)) return false;
  batch.erase(where);
  batch.erase(cfg::release_content_key(key, name));
  fresh_.emplace_back(
      [key = cfg::joined(key), kind = to.kind, who = std::string(to.who)](auto& observer) {
        observer.release_erased(*cfg::parse_joined(key), {kind, who});
      });
  return true;
}

void configuration_items::erase_releases(const cfg::item_key& key,
                                         persistence::state_batch& batch) {
  std::vector<std::string> records;
  batch.scan(cfg::releases_of(key), {}, [&](std::string_view, std::string_view record) {
    records.emplace_back(record);
    return true;
  });
  for (const auto& record : records) {
    if (const auto kept = cfg::decode_release(record)) erase_release(key, kept->to, batch);
  }
}

reply configuration_items::write(const cfg::release_remove& c, persistence::state_batch& batch) {
  return written(true, erase_release(c.key, c.to, batch) ? 1 : 0, {});
}

bool configuration_items::erase(const cfg::item_key& key, const cfg::source& by,
                                std::uint64_t now_ms, persistence::state_batch& batch) {
  // Who removes a configuration leaves nothing of it to some.
  erase_releases(key, batch);
  const auto before = look_up(batch, key);
  if (!before || !before->item) return false;
  cfg::history_row row;
  row.operation = cfg::history_operation::erase;
  row.source = by;
  row.stamped_ms = now_ms;
  row.item = *before->item;
  const auto where = cfg::item_content_key(key);
  cfg::append_history(batch, row, batch.get(where).value_or(std::string()), limits_.history);

  batch.erase(cfg::item_record_key(key));
  batch.erase(where);
  batch.erase(cfg::item_id_key(before->item->id));
  auto counters = cfg::read_item_counters(batch);
  --counters.items;
  cfg::write_counters(batch, counters);
  fresh_.emplace_back(
      [key = cfg::joined(key)](auto& observer) { observer.item_erased(*cfg::parse_joined(key)); });
  return true;
}

reply configuration_items::write(const cfg::remove& c, persistence::state_batch& batch) {
  if (!look_up(batch, c.key)) return malformed_state(c.key);
  const bool existed = erase(c.key, c.source, c.stamp.proposer_ms, batch);
  return written(true, existed ? 1 : 0, {});
}

reply configuration_items::write(const cfg::remove_matching& c, persistence::state_batch& batch) {
  if (!codec::supports(codec::applied_level(), codec::feature::conditional_removals)) {
    // What a release without this command replies.
    return operation_failed("Configuration",
                            "verb: " + std::string(cfg::verb_remove_matching) + " is unknown");
  }
  const auto before = look_up(batch, c.what.key);
  if (!before) return malformed_state(c.what.key);
  if (before->item && before->item->md5 != c.expected_md5) {
    return written(false, 1, before->item->md5);
  }
  return write(c.what, batch);
}

reply configuration_items::write(const cfg::remove_ids& c, persistence::state_batch& batch) {
  std::vector<std::string> keys;
  std::uint64_t bytes = 0;
  for (const auto id : c.ids) {
    auto stored = batch.get(cfg::item_id_key(id));
    if (!stored) continue;
    const auto key = cfg::parse_joined(*stored);
    const auto before = key ? look_up(batch, *key) : std::nullopt;
    if (!before)
      return operation_failed(
          "Configuration", "what stands under id " + std::to_string(id) + " has an unknown form");
    if (before->item) bytes += before->item->content_bytes;
    keys.push_back(std::move(*stored));
  }
  if (bytes > cfg::removed_bytes_max) {
    return operation_failed("Configuration", "ids: their contents have more than " +
                                                 std::to_string(cfg::removed_bytes_max) +
                                                 " bytes; remove fewer at once");
  }
  std::uint64_t existed = 0;
  for (const auto& key : keys) {
    if (erase(*cfg::parse_joined(key), c.source, c.stamp.proposer_ms, batch)) ++existed;
  }
  return written(true, existed, {});
}

reply configuration_items::query(std::string_view request,
                                 const persistence::state_view& view) const {
  const auto decoded = cfg::decode_question(request);
  if (!decoded) return operation_failed("Configuration", decoded.error().what);
  const auto* const search = std::get_if<cfg::search>(&*decoded);
  const auto answer =
      search != nullptr ? cfg::answer(*search, view, &index_)
                        : std::visit([&](const auto& q) { return cfg::answer(q, view); }, *decoded);
  return answer ? reply::ok(*answer) : operation_failed("Configuration", answer.error());
}

bool configuration_items::query_may_scan(std::string_view verb) const {
  return verb == cfg::query_search || verb == cfg::query_list || verb == cfg::query_history ||
         verb == cfg::query_ids || verb == cfg::query_matches ||
         verb == cfg::query_history_previous;
}

template <class Tell>
void configuration_items::notify(const Tell& tell) {
  tell(index_);
  if (told_) tell(*told_);
}

void configuration_items::loaded(const persistence::state_view& view) {
  news_.clear();
  recent_.invalidate();
  notify([](auto& observer) { observer.items_begin(); });
  view.scan(cfg::items_prefix, {}, [&](std::string_view, std::string_view stored) {
    if (const auto i = cfg::decode_item(stored))
      notify([&](auto& observer) { observer.item_put(i->key, i->md5); });
    return true;
  });
  view.scan(cfg::releases_prefix, {}, [&](std::string_view, std::string_view stored) {
    if (const auto r = cfg::decode_release(stored))
      notify([&](auto& observer) { observer.release_put(r->item.key, r->to, r->item.md5); });
    return true;
  });
  // After a failed scan the index lacks names, so searches must not use it.
  if (view.read_status().ok()) index_.items_loaded();
  if (told_) told_->items_loaded();
}

void configuration_items::committed() {
  if (news_.empty()) return;
  for (const auto& tell : news_) notify(tell);
  news_.clear();
  notify([](auto& observer) { observer.committed(); });
}

}  // namespace troupe::processors
