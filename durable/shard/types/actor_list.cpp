#include "durable/shard/types/actor_list.hpp"

#include <algorithm>
#include <deque>
#include <utility>
#include <vector>

#include "codec/feature.hpp"
#include "durable/app_definition.hpp"
#include "durable/encoding/value_reader.hpp"
#include "durable/shard/types/indexed_fields.hpp"
#include "durable/shard/types/type_options.hpp"

namespace troupe::durable {
namespace {

// A page ends early after this much work.
constexpr std::uint64_t listed_rows_max = 16'384;
constexpr std::uint64_t listed_bytes_max = std::uint64_t{16} << 20U;

/// The actor keys that follow one prefix of rows.
struct key_source {
  std::string rows;
  std::deque<std::string> ahead{};
  bool is_at_end = false;  ///< no key follows `ahead`
};

class page_reader {
 public:
  page_reader(const state_view& view, const schema& active, const schema_actor& type,
              const actors_query& query)
      : view_(view), active_(active), type_(type), query_(query) {}

  void add_condition(std::uint64_t index_id, std::string_view field, std::string value) {
    sources_.push_back({index_prefix(index_id, value)});
    if (value.size() <= indexed_value_bytes_max) return;
    hashed_fields_.push_back(field);
    hashed_values_.push_back(std::move(value));
  }

  /// Each source in turn skips to the highest key so far, until all agree. So the work depends on
  /// the rarest condition, in whatever order they are given.
  actors_reply read() && {
    if (sources_.empty()) sources_.push_back({actor_key(query_.type, {})});
    auto key = std::max(query_.from, query_.prefix);
    for (std::size_t turn = 0, agreeing = 0;; ++turn) {
      const auto* const found = seek(sources_[turn % sources_.size()], key);
      if (found == nullptr) return std::move(page_);
      agreeing = *found == key ? agreeing + 1 : 1;
      key = *found;
      const bool is_match = agreeing == sources_.size();
      const bool is_full = page_.keys.size() == query_.limit || state_bytes_ >= page_states_bytes;
      const bool is_spent = rows_ > listed_rows_max || bytes_ > listed_bytes_max;
      if ((is_match && is_full) || (is_spent && key > std::max(query_.from, query_.prefix))) {
        page_.next = std::move(key);
        return std::move(page_);
      }
      if (!is_match) continue;
      add(key);
      key += '\0';
      agreeing = 0;
    }
  }

 private:
  /// The first key that is not less than `key`; null if there is none.
  const std::string* seek(key_source& source, const std::string& key) {
    auto& ahead = source.ahead;
    while (!ahead.empty() && ahead.front() < key) ahead.pop_front();
    if (ahead.empty() && !source.is_at_end) {
      // A single source reads the whole page at once, and several skip most of what they read.
      const std::size_t keys_max = sources_.size() == 1 ? query_.limit + 1 : 16;
      const auto bytes_max = bytes_ + page_states_bytes;
      source.is_at_end = true;
      view_.scan(source.rows + query_.prefix, source.rows + key, [&](auto row, auto value) {
        ahead.emplace_back(row.substr(source.rows.size()));
        ++rows_;
        if (query_.wants_states) bytes_ += value.size();
        source.is_at_end = ahead.size() < keys_max && bytes_ < bytes_max;
        return source.is_at_end;
      });
    }
    return ahead.empty() ? nullptr : &ahead.front();
  }

  void add(const std::string& key) {
    if (query_.wants_states || !hashed_fields_.empty()) {
      auto state = get_row<actor_record>(view_, actor_key(query_.type, key)).state;
      bytes_ += state.size();
      if (field_values(active_, type_, hashed_fields_, state) != hashed_values_) return;
      if (query_.wants_states) state_bytes_ += page_.states.emplace_back(std::move(state)).size();
    }
    page_.keys.push_back(key);
  }

  const state_view& view_;
  const schema& active_;
  const schema_actor& type_;
  const actors_query& query_;
  std::vector<key_source> sources_;
  std::vector<std::string_view> hashed_fields_;
  std::vector<std::string> hashed_values_;
  actors_reply page_;
  std::uint64_t rows_ = 0;
  std::uint64_t bytes_ = 0;
  std::uint64_t state_bytes_ = 0;
};

raft::unexpected<error> unusable_index(error_code code, const actors_query& query,
                                       const std::string& field, std::string_view why) {
  return raft::unexpected(error{code, query.type + "." + field + ": " + std::string(why), {}});
}

}  // namespace

raft::expected<actors_reply, error> read_actors(const state_view& view, const shard_record& shard,
                                                const schema& active, const actors_query& query) {
  const auto type = find_actor(active, query.type);
  if (!type) return raft::unexpected(type.error());
  page_reader reader(view, active, **type, query);
  const auto indexes = load_options(view, shard, query.type).indexes;
  for (const auto& [name, given] : query.conditions) {
    const auto field = find_indexed_field(active, query.type, name);
    if (!field) return raft::unexpected(field.error());
    auto value = canonical_value((*field)->type, given);
    if (value.empty()) {
      return unusable_index(error_code::invalid_argument, query, name,
                            "the value is not a valid " + name_of((*field)->type));
    }
    if (shard.status.schema_version == 0) {
      return unusable_index(error_code::no_leader, query, name, "the app is starting");
    }
    if (!shard.status.supports(codec::feature::type_options)) {
      return unusable_index(error_code::refused, query, name,
                            needs_level_message(codec::feature::type_options, "an index"));
    }
    const auto index = std::ranges::find(indexes, name, &field_index::field);
    if (index == indexes.end() || !index->is_filled) {
      return unusable_index(error_code::overloaded, query, name,
                            "the index is still being filled; try again later");
    }
    reader.add_condition(index->id, name, std::move(value));
  }
  return std::move(reader).read();
}

}  // namespace troupe::durable
