#include "nacos/state/configuration/configuration_answers.hpp"

#include <algorithm>

#include "nacos/state/configuration/configuration_state.hpp"
#include "nacos/state/configuration/name_scan.hpp"
#include "processors/wildcard.hpp"

namespace troupe::processors::config {

namespace {

raft::unexpected<std::string> malformed() {
  return raft::unexpected<std::string>("a stored record has an unknown format");
}

raft::unexpected<std::string> too_many_bytes() {
  return raft::unexpected("the page exceeds " + std::to_string(page_bytes_max) +
                          " bytes; request a smaller page");
}

/// Whether the n-th of all that match, counted from 0, is on the page.
bool is_on(const page_wanted& page, std::uint64_t n) {
  return n / page.size == page.number - 1;
}

/// Blur: the content holds what the pattern says, with any characters around it.
bool content_fits(const search& q, std::string_view content) {
  if (q.content.empty()) return true;
  if (!q.blur) return content.find(q.content) != std::string_view::npos;
  return matches_wildcard("*" + std::string(q.content) + "*", content);
}

bool fits(const search& q, const item& i) {
  const auto has_tag = [&](std::string_view tag) {
    return std::find(i.tags.begin(), i.tags.end(), tag) != i.tags.end();
  };
  return name_pattern(q.app_name, q.blur).matches(i.app_name) &&
         (q.tags.empty() || std::any_of(q.tags.begin(), q.tags.end(), has_tag)) &&
         (q.types.empty() || std::find(q.types.begin(), q.types.end(), i.type) != q.types.end());
}

bool filters_by_name_only(const search& q) {
  return q.app_name.empty() && q.content.empty() && q.tags.empty() && q.types.empty();
}

std::string content_of(const persistence::state_view& view, const item_key& key) {
  return view.get(item_content_key(key)).value_or(std::string());
}

/// Configurations without their contents and details.
class brief_list {
 public:
  /// False when no more is to come.
  bool add(std::string_view stored) {
    const auto i = decode_item(stored);
    item brief;
    if (i) {
      brief.key = i->key;
      brief.id = i->id;
      brief.md5 = i->md5;
      brief.type = i->type;
      brief.app_name = i->app_name;
      brief.created_ms = i->created_ms;
      brief.modified_ms = i->modified_ms;
    }
    records_.push_back(encode_record(brief));
    bytes_ += records_.back().size();
    return !is_full();
  }
  [[nodiscard]] bool is_full() const {
    return records_.size() > listed_items_max || bytes_ > page_bytes_max;
  }
  [[nodiscard]] answered encoded() const {
    list_reply out;
    for (const auto& r : records_) {
      auto i = decode_item(r);
      if (!i) return malformed();
      out.items.push_back(std::move(*i));
    }
    return encode(out);
  }

 private:
  std::vector<std::string> records_;
  std::size_t bytes_ = 0;
};

/// The configurations on one page of a search, with their contents.
class search_page {
 public:
  /// False when the page has too many bytes.
  bool add(std::string_view stored, std::string content) {
    bytes_ += stored.size() + content.size();
    items_.push_back({std::string(stored), std::move(content)});
    return bytes_ <= page_bytes_max;
  }
  [[nodiscard]] std::size_t size() const { return items_.size(); }
  [[nodiscard]] answered encoded(std::uint64_t total) const {
    if (bytes_ > page_bytes_max) return too_many_bytes();
    search_reply out{total, {}};
    for (const auto& k : items_) {
      auto i = decode_item(k.record);
      if (!i) return malformed();
      out.items.push_back({std::move(*i), k.content});
    }
    return encode(out);
  }

 private:
  struct kept {
    std::string record;
    std::string content;
  };
  std::vector<kept> items_;
  std::size_t bytes_ = 0;
};

answered search_all(const search& q, const name_scan& names, const persistence::state_view& view) {
  search_page page;
  std::uint64_t total = 0;
  bool readable = true;
  names.run(view, {}, [&](std::string_view stored) {
    const auto i = decode_item(stored);
    readable = i.has_value();
    if (!readable) return false;
    if (!fits(q, *i)) return true;
    const bool on_page = is_on(q.page, total);
    // Contents are large: they are read only where they are asked about or shown.
    std::string content;
    if (on_page || !q.content.empty()) content = content_of(view, i->key);
    if (!content_fits(q, content)) return true;
    ++total;
    return !on_page || page.add(stored, std::move(content));
  });
  return readable ? page.encoded(total) : malformed();
}

/// Reads only the page that starts at `first`, after `offset` other matches.
answered search_from(const item_index::position& first, std::uint64_t offset, std::uint64_t size,
                     const name_scan& names, const persistence::state_view& view) {
  search_page page;
  if (offset > 0 && first.name.empty()) return page.encoded(first.total);
  bool readable = true;
  bool has_more = false;
  names.run(view, offset > 0 ? first.name : std::string(), [&](std::string_view stored) {
    has_more = page.size() == size;
    if (has_more) return false;
    const auto i = decode_item(stored);
    readable = i.has_value();
    return readable && page.add(stored, content_of(view, i->key));
  });
  // During writes the index may be a commit ahead of or behind the view. The total fits the page.
  const auto seen = offset + page.size();
  return readable ? page.encoded(has_more ? std::max(first.total, seen + 1) : seen) : malformed();
}

answered row_answer(std::uint64_t id, const persistence::state_view& view) {
  const auto stored = view.get(history_record_key(id));
  if (!stored) return encode(history_row_reply{});
  auto row = decode_history_row(*stored);
  if (!row) return malformed();
  const auto content = view.get(history_content_key(id)).value_or(std::string());
  return encode(history_row_reply{std::move(*row), content});
}

}  // namespace

answered answer(const get& q, const persistence::state_view& view) {
  const auto stored = view.get(item_record_key(q.key));
  if (!stored) return encode(get_reply{});
  auto found = decode_item(*stored);
  if (!found) return malformed();
  const auto content = content_of(view, q.key);
  return encode(get_reply{std::move(*found), content});
}

answered answer(const search& q, const persistence::state_view& view, const item_index* index) {
  const name_scan names(q.tenant, {q.config_group, q.blur}, {q.data_id, q.blur});
  if (index != nullptr && names.is_one_range() && filters_by_name_only(q)) {
    const auto offset = (q.page.number - 1) * q.page.size;
    if (const auto first = index->locate(names.prefix(), offset)) {
      return search_from(*first, offset, q.page.size, names, view);
    }
  }
  return search_all(q, names, view);
}

answered answer(const list& q, const persistence::state_view& view) {
  return answer(list_matches{q.tenant, {}, {}}, view);
}

answered answer(const list_matches& q, const persistence::state_view& view) {
  brief_list found;
  name_scan(q.tenant, {q.config_group, true}, {q.data_id, true})
      .run(view, {}, [&](std::string_view stored) { return found.add(stored); });
  if (found.is_full()) {
    return raft::unexpected<std::string>(
        "the namespace has too many configurations to list at once; use a paged search");
  }
  return found.encoded();
}

answered answer(const list_ids& q, const persistence::state_view& view) {
  brief_list found;
  for (const auto id : q.ids) {
    const auto joined_key = view.get(item_id_key(id));
    const auto key = joined_key ? parse_joined(*joined_key) : std::nullopt;
    const auto stored = key ? view.get(item_record_key(*key)) : std::nullopt;
    if (stored) found.add(*stored);
  }
  return found.encoded();
}

answered answer(const get_release& q, const persistence::state_view& view) {
  const auto stored = view.get(release_record_key(q.key, q.name));
  if (!stored) return encode(release_reply{});
  auto kept = decode_release(*stored);
  if (!kept) return malformed();
  const auto content = view.get(release_content_key(q.key, q.name)).value_or(std::string());
  return encode(release_reply{std::move(*kept), content});
}

answered answer(const history& q, const persistence::state_view& view) {
  std::vector<std::string> records;
  std::size_t bytes = 0;
  history_reply out;
  view.scan(history_of(q.key), {}, [&](std::string_view key, std::string_view) {
    if (is_on(q.page, out.total++)) {
      records.push_back(
          view.get(history_record_key(row_of_index_key(key))).value_or(std::string()));
      bytes += records.back().size();
    }
    return bytes <= page_bytes_max;
  });
  if (bytes > page_bytes_max) return too_many_bytes();
  for (const auto& r : records) {
    auto row = decode_history_row(r);
    if (!row) return malformed();
    out.rows.push_back(std::move(*row));
  }
  return encode(out);
}

answered answer(const get_history_row& q, const persistence::state_view& view) {
  return row_answer(q.id, view);
}

answered answer(const previous_history_row& q, const persistence::state_view& view) {
  std::uint64_t found = 0;
  bool readable = true;
  view.scan(history_of(q.key), {}, [&](std::string_view key, std::string_view) {
    const auto id = row_of_index_key(key);
    const auto stored = view.get(history_record_key(id));
    const auto row = decode_history_row(stored ? std::string_view(*stored) : std::string_view());
    readable = row.has_value();
    if (readable && row->item.id == q.item_id) found = id;
    return readable && found == 0;
  });
  if (!readable) return malformed();
  return found == 0 ? answered(encode(history_row_reply{})) : row_answer(found, view);
}

answered answer(const next_history_row& q, const persistence::state_view& view) {
  const auto last_id = read_history_counters(view).last_id;
  std::uint64_t found = 0;
  // Rows are indexed newest first, so look back from ever further ahead of this one.
  for (std::uint64_t ahead = 4, from = q.id; found == 0 && from < last_id; ahead *= 4) {
    from = q.id + ahead;
    view.scan(history_of(q.key), history_index_key(q.key, from),
              [&](std::string_view key, std::string_view) {
                const auto id = row_of_index_key(key);
                if (id > q.id) found = id;
                return id > q.id;
              });
  }
  return found == 0 ? answered(encode(history_row_reply{})) : row_answer(found, view);
}

}  // namespace troupe::processors::config
