#include "durable/encoding/unknown_fields.hpp"

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <stdexcept>
#include <utility>
#include <vector>

#include "durable/encoding/value_reader.hpp"
#include "durable/encoding/value_writer.hpp"

namespace troupe::durable {
namespace {

using encoded_members = std::map<std::string_view, std::string>;
using encoded_elements = std::vector<std::string>;

encoded_members split_members(std::string_view bytes) {
  value_reader in(bytes);
  encoded_members all;
  for (auto left = in.map({}); left > 0; --left) {
    const auto name = in.text({});
    all[name] = in.skip({});
  }
  return all;
}

encoded_elements split_elements(std::string_view bytes) {
  value_reader in(bytes);
  encoded_elements all(in.array({}));
  for (auto& one : all) one = in.skip({});
  return all;
}

std::string join_members(const encoded_members& all, bool is_partial = false) {
  value_writer head;
  is_partial ? head.partial_struct(all.size()) : head.map(all.size());
  auto bytes = std::move(head).take();
  for (const auto& [name, value] : all) {
    value_writer key;
    key.text(name);
    bytes.append(std::move(key).take()).append(value);
  }
  return bytes;
}

std::string join_elements(const encoded_elements& all) {
  value_writer head;
  head.array(all.size());
  auto bytes = std::move(head).take();
  for (const auto& one : all) bytes += one;
  return bytes;
}

bool is_nil(std::string_view bytes) {
  return value_reader(bytes).take_nil();
}

std::string without_unknown(const schema& earlier, const schema_type& type, std::string_view bytes,
                            known_part& found, bool keeps_partial = true) {
  const auto known_in = [&](const schema_type& inner, std::string_view value) {
    return without_unknown(earlier, inner, value, found, keeps_partial);
  };
  if (type.kind == type_kind::optional && !is_nil(bytes)) {
    return known_in(type.element.front(), bytes);
  }
  if (type.kind == type_kind::list) {
    auto all = split_elements(bytes);
    for (auto& one : all) one = known_in(type.element.front(), one);
    return join_elements(all);
  }
  if (type.kind == type_kind::map) {
    auto all = split_members(bytes);
    for (auto& [key, one] : all) one = known_in(type.element.front(), one);
    return join_members(all);
  }
  if (type.kind == type_kind::structure) {
    const auto& fields = earlier.structs.at(type.name);
    const bool is_partial = keeps_partial && value_reader(bytes).is_partial_struct();
    encoded_members known;
    for (const auto& [name, value] : split_members(bytes)) {
      const auto field = fields.find(name);
      found.has_unknown_field = found.has_unknown_field || field == fields.end();
      if (field == fields.end() || field->second.is_retired) continue;
      auto kept = known_in(field->second.type, value);
      if (is_partial || kept != field->second.default_value.view()) known[name] = std::move(kept);
    }
    return join_members(known, is_partial);
  }
  if (!type.names.empty()) {
    const auto value = value_reader(bytes).integer({}, true, type.bits);
    found.has_unknown_name =
        found.has_unknown_name || !type.names.contains(static_cast<std::int64_t>(value.bits));
  }
  return std::string(bytes);
}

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
  known_part found;
  const auto known = without_unknown(earlier, type, stored, found);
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

known_part known_part_of(const schema& earlier, const schema_type& type, std::string_view bytes) {
  try {
    known_part found;
    found.bytes = without_unknown(earlier, type, bytes, found);
    return found;
  } catch (const bad_value& bad) {
    throw std::runtime_error("a stored value is corrupt: " + bad.message);
  }
}

std::string without_partial_structs(const schema& active, const schema_type& type,
                                    std::string_view bytes) {
  known_part found;
  return without_unknown(active, type, bytes, found, false);
}

std::string keep_unknown_fields(const schema& earlier, const schema_type& type,
                                std::string_view stored, std::string_view changed) {
  try {
    return with_unknown(earlier, type, stored, changed);
  } catch (const bad_value& bad) {
    throw std::runtime_error("a stored value is corrupt: " + bad.message);
  }
}

}  // namespace troupe::durable
