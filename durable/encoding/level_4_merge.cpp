#include "durable/encoding/level_4_merge.hpp"

#include <deque>
#include <functional>
#include <stdexcept>

#include "durable/encoding/encoded_parts.hpp"
#include "durable/encoding/unknown_fields.hpp"

namespace troupe::durable {
namespace {

/// Finds the old element from which each element of a changed list has come. Elements have no
/// identity, so it pairs equal ones, then those with a field that identifies them, and then the
/// rest by their place.
class element_origins {
 public:
  static constexpr std::size_t none = SIZE_MAX;

  element_origins(const encoded_elements& before, const encoded_elements& after, bool has_fields)
      : before_(before), after_(after), origins_(after.size(), none), is_taken_(before.size()) {
    pair_equal_elements();
    if (has_fields) pair_by_unique_fields();
    for (std::size_t begin = 0, end = 0; begin < after.size(); begin = end + 1) {
      for (end = begin; end < after.size() && origins_[end] == none;) ++end;
      if (end > begin) pair_by_place(begin, end);
    }
  }

  [[nodiscard]] std::size_t of(std::size_t index) const { return origins_[index]; }

 private:
  using field_value = std::pair<std::string_view, std::string>;

  void pair(std::size_t old_index, std::size_t new_index) {
    origins_[new_index] = old_index;
    is_taken_[old_index] = true;
  }

  void pair_equal_elements() {
    // Of several equal elements, one that has kept its place is itself.
    const auto in_place = before_.size() == after_.size() ? after_.size() : 0;
    for (std::size_t i = 0; i < in_place; ++i) {
      if (before_[i] == after_[i]) pair(i, i);
    }
    std::map<std::string_view, std::deque<std::size_t>> unpaired;
    for (std::size_t i = 0; i < before_.size(); ++i) {
      if (!is_taken_[i]) unpaired[before_[i]].push_back(i);
    }
    for (std::size_t i = 0; i < after_.size(); ++i) {
      const auto equal = unpaired.find(after_[i]);
      if (origins_[i] != none || equal == unpaired.end() || equal->second.empty()) continue;
      pair(equal->second.front(), i);
      equal->second.pop_front();
    }
  }

  /// The one element that has each value of a field, or `none` if several have it.
  static std::map<field_value, std::size_t> owners_in(const encoded_elements& all) {
    std::map<field_value, std::size_t> owners;
    for (std::size_t i = 0; i < all.size(); ++i) {
      for (auto& [name, value] : split_members(all[i])) {
        const auto [at, is_new] = owners.try_emplace({name, std::move(value)}, i);
        if (!is_new) at->second = none;
      }
    }
    return owners;
  }

  /// Two elements that alone have some value are a pair. Those with more such values come first.
  void pair_by_unique_fields() {
    const auto old_owners = owners_in(before_);
    std::map<std::pair<std::size_t, std::size_t>, std::size_t> votes;
    for (const auto& [value, owner] : owners_in(after_)) {
      const auto old = old_owners.find(value);
      if (owner != none && old != old_owners.end() && old->second != none) {
        ++votes[{old->second, owner}];
      }
    }
    std::multimap<std::size_t, std::pair<std::size_t, std::size_t>, std::greater<>> by_votes;
    for (const auto& [both, count] : votes) by_votes.emplace(count, both);
    for (const auto& [count, both] : by_votes) {
      if (!is_taken_[both.first] && origins_[both.second] == none) pair(both.first, both.second);
    }
  }

  /// For the new elements from `begin` to `end`, and the old ones that follow the same element. If
  /// some of those were removed, nothing shows which.
  void pair_by_place(std::size_t begin, std::size_t end) {
    auto old_begin = begin == 0 ? 0 : origins_[begin - 1] + 1;
    auto old_end = old_begin;
    while (old_end < before_.size() && !is_taken_[old_end]) ++old_end;
    if (old_end - old_begin > end - begin) return;
    while (old_begin < old_end) pair(old_begin++, begin++);
  }

  const encoded_elements& before_;
  const encoded_elements& after_;
  std::vector<std::size_t> origins_;
  std::vector<bool> is_taken_;
};

std::string with_unknown(const schema& earlier, const schema_type& type, std::string_view stored,
                         std::string_view changed);

std::string list_with_unknown(const schema& earlier, const schema_type& element,
                              std::string_view stored, std::string_view known,
                              std::string_view changed) {
  const auto whole = split_elements(stored);
  const auto before = split_elements(known);
  const auto after = split_elements(changed);
  const element_origins origins(before, after, element.kind == type_kind::structure);
  auto all = after;
  for (std::size_t i = 0; i < all.size(); ++i) {
    if (origins.of(i) == element_origins::none) continue;
    all[i] = with_unknown(earlier, element, whole[origins.of(i)], after[i]);
  }
  return join_elements(all);
}

std::string struct_with_unknown(const schema& earlier, const by_name<schema_field>& fields,
                                std::string_view stored, std::string_view changed) {
  const bool is_partial = value_reader(changed).is_partial_struct();
  auto all = split_members(changed);
  for (auto& [name, value] : split_members(stored)) {
    const auto field = fields.find(name);
    if (field == fields.end()) {
      all[name] = std::move(value);
    } else if (!field->second.is_retired) {
      const auto unset = field->second.default_value.view();
      const bool is_given = is_partial && all.contains(name);
      auto& own = all.try_emplace(name, unset).first->second;
      own = with_unknown(earlier, field->second.type, value, own);
      if (own == unset && !is_given) all.erase(name);
    }
  }
  return join_members(all, is_partial);
}

std::string with_unknown(const schema& earlier, const schema_type& type, std::string_view stored,
                         std::string_view changed) {
  const auto found = known_part_of(earlier, type, stored);
  const auto& known = found.bytes;
  if (!found.has_unknown_field || is_nil(changed)) return std::string(changed);
  if (known == changed) return std::string(stored);
  if (type.kind == type_kind::structure) {
    return struct_with_unknown(earlier, earlier.structs.at(type.name), stored, changed);
  }
  const auto& element = type.element.front();
  if (type.kind == type_kind::optional) return with_unknown(earlier, element, stored, changed);
  if (type.kind == type_kind::list) {
    return list_with_unknown(earlier, element, stored, known, changed);
  }
  auto all = split_members(changed);
  for (const auto& [key, value] : split_members(stored)) {
    const auto own = all.find(key);
    if (own != all.end()) own->second = with_unknown(earlier, element, value, own->second);
  }
  return join_members(all);
}

}  // namespace

std::string merge_at_level_4(const schema& earlier, const schema_type& type,
                             std::string_view stored, std::string_view changed) {
  try {
    return with_unknown(earlier, type, stored, changed);
  } catch (const bad_value& bad) {
    throw std::runtime_error("a stored value is corrupt: " + bad.message);
  }
}

}  // namespace troupe::durable
