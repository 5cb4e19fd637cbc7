#include "nacos/state/configuration/name_scan.hpp"

#include <optional>
#include <utility>

#include "nacos/state/configuration/configuration_state.hpp"
#include "processors/wildcard.hpp"

namespace troupe::processors::config {

namespace {

/// Starting a new scan costs about as much as stepping over this many keys.
constexpr int misses_before_seek = 32;

/// The next record key that can match, if the keys right after `missed` cannot.
std::optional<std::string> next_candidate(const item_key& missed, const name_pattern& group,
                                          const name_pattern& data_id) {
  if (group.matches(missed.config_group)) {
    if (missed.data_id < data_id.prefix()) {
      return item_record_key({missed.tenant, missed.config_group, data_id.prefix()});
    }
    if (!data_id.is_exact() && missed.data_id.starts_with(data_id.prefix())) return std::nullopt;
  }
  auto next_group = items_of(missed.tenant, missed.config_group);
  ++next_group.back();
  return next_group;
}

}  // namespace

name_pattern::name_pattern(std::string_view text, bool has_wildcards)
    : text_(text), prefix_(has_wildcards ? text.substr(0, text.find('*')) : text) {}

bool name_pattern::matches(std::string_view name) const {
  return is_exact() ? name == text_ : text_.empty() || matches_wildcard(text_, name);
}

bool name_pattern::is_prefix() const {
  return !is_exact() && text_.find_first_not_of('*', prefix_.size()) == std::string_view::npos;
}

name_scan::name_scan(std::string_view tenant, name_pattern group, name_pattern data_id)
    : group_(group), data_id_(data_id), prefix_(tenant) {
  prefix_.append(1, '\0').append(group.prefix());
  if (group.is_exact()) prefix_.append(1, '\0').append(data_id.prefix());
}

bool name_scan::is_one_range() const {
  return data_id_.is_prefix() &&
         (group_.is_exact() || (group_.is_prefix() && data_id_.prefix().empty()));
}

void name_scan::run(const persistence::state_view& view, std::string_view from,
                    const std::function<bool(std::string_view record)>& visit) const {
  const auto range = std::string(items_prefix).append(prefix_);
  std::optional<std::string> next = std::string(items_prefix).append(from);
  while (next) {
    const auto start = std::move(*next);
    next.reset();
    int misses = 0;
    view.scan(range, start, [&](std::string_view key, std::string_view record) {
      const auto names = parse_joined(key.substr(items_prefix.size()));
      // The visitor reports a malformed record.
      if (!names || (group_.matches(names->config_group) && data_id_.matches(names->data_id))) {
        misses = 0;
        return visit(record);
      }
      if (++misses >= misses_before_seek) next = next_candidate(*names, group_, data_id_);
      return !next;
    });
  }
}

}  // namespace troupe::processors::config
