#include "durable/encoding/exact_merge.hpp"

#include <algorithm>
#include <nlohmann/json.hpp>

#include "durable/encoding/encoded_parts.hpp"
#include "durable/encoding/unknown_fields.hpp"

namespace troupe::durable {
namespace {

/// Bounds the time of loses_json_members(), which assumes a loss beyond it.
constexpr std::size_t compared_names_max = std::size_t{1} << 20U;

/// Calls `visit(type, bytes)` for each value inside the optionals, lists and maps of this one.
template <class Visit>
void for_each_contained(const schema_type& type, std::string_view bytes, const Visit& visit) {
  if (type.kind == type_kind::optional) {
    if (!is_nil(bytes)) for_each_contained(type.element.front(), bytes, visit);
  } else if (type.kind == type_kind::list) {
    for (const auto& one : split_elements(bytes)) {
      for_each_contained(type.element.front(), one, visit);
    }
  } else if (type.kind == type_kind::map) {
    for (const auto& [key, one] : split_members(bytes)) {
      for_each_contained(type.element.front(), one, visit);
    }
  } else {
    visit(type, bytes);
  }
}

/// So that bad_value, which splitting throws, does not leave this folder.
void require_readable(const schema& earlier, const schema_type& type, std::string_view stored) {
  static_cast<void>(known_part_of(earlier, type, stored));
}

std::string_view value_or_default(const encoded_members& members, std::string_view name,
                                  const schema_field& field) {
  const auto found = members.find(name);
  return found == members.end() ? field.default_value.view() : std::string_view(found->second);
}

}  // namespace

// ---- merging -----------------------------------------------------------------------------------

std::string exact_merge::replace_state(const schema_type& type, std::string_view stored,
                                       std::string_view changed) {
  require_readable(earlier_, type, stored);
  const auto members = split_members(stored);
  for (const auto& [name, field] : earlier_.structs.at(type.name)) {
    note_originals(field.type, value_or_default(members, name, field));
  }
  return merge_fields(type, stored, changed);
}

std::string exact_merge::replace(const schema_type& type, std::string_view stored,
                                 std::string_view changed) {
  require_readable(earlier_, type, stored);
  note_originals(type, stored);
  return merge(type, stored, changed);
}

std::string exact_merge::visible(const schema_type& type, std::string_view value) const {
  return without_partial_structs(earlier_, type, value);
}

std::string exact_merge::merge(const schema_type& type, std::string_view stored,
                               std::string_view changed) {
  if (stored == changed) return std::string(changed);
  if (type.kind == type_kind::list) return merge_list(type.element.front(), stored, changed);
  if (type.kind == type_kind::map) return merge_map(type.element.front(), stored, changed);
  if (type.kind == type_kind::optional && !is_nil(stored) && !is_nil(changed)) {
    return merge(type.element.front(), stored, changed);
  }
  if (type.kind == type_kind::structure && visible(type, stored) == visible(type, changed)) {
    return merge_fields(type, stored, changed);
  }
  note_removed(type, stored);
  add(type, changed);
  return std::string(changed);
}

std::string exact_merge::merge_fields(const schema_type& type, std::string_view stored,
                                      std::string_view changed) {
  const auto& known = earlier_.structs.at(type.name);
  const auto before = split_members(stored);
  auto all = split_members(changed);
  for (const auto& [name, field] : known) {
    if (field.is_retired) continue;
    const auto written = value_or_default(all, name, field);
    auto merged = merge(field.type, value_or_default(before, name, field), written);
    if (merged != written) all[name] = std::move(merged);
  }
  for (const auto& [name, value] : before) {
    if (!known.contains(name)) all[name] = value;
  }
  return join_members(all, value_reader(changed).is_partial_struct());
}

std::string exact_merge::merge_map(const schema_type& element, std::string_view stored,
                                   std::string_view changed) {
  auto before = split_members(stored);
  auto all = split_members(changed);
  for (auto& [key, value] : all) {
    if (const auto old = before.extract(key)) {
      value = merge(element, old.mapped(), value);
    } else {
      add(element, value);
    }
  }
  for (const auto& [key, value] : before) note_removed(element, value);
  return join_members(all);
}

const std::vector<struct_pair>& exact_merge::matches() {
  if (matches_.empty()) matches_ = matching_structs(earlier_, newest_);
  return matches_;
}

std::string exact_merge::merge_list(const schema_type& element, std::string_view stored,
                                    std::string_view changed) {
  const auto before = split_elements(stored);
  auto all = split_elements(changed);
  using indexes = std::vector<std::size_t>;
  std::map<std::string, std::pair<indexes, indexes>> equal;
  for (std::size_t i = 0; i < before.size(); ++i) {
    equal[visible(element, before[i])].first.push_back(i);
  }
  for (std::size_t i = 0; i < all.size(); ++i) equal[visible(element, all[i])].second.push_back(i);
  const auto differ = [&](std::size_t a, std::size_t b) {
    if (before[a] == before[b]) return false;
    // After a rename, the element's type may lack fields that these values have.
    const auto is_renamed = [](const struct_pair& one) { return one.first != one.second; };
    if (std::ranges::any_of(matches(), is_renamed)) return true;
    return without_partial_structs(newest_, element, before[a]) !=
           without_partial_structs(newest_, element, before[b]);
  };
  for (const auto& [value, places] : equal) {
    const auto& [from, to] = places;
    if (!to.empty() && from != to && std::ranges::adjacent_find(from, differ) != from.end()) {
      is_ambiguous_ = true;
    }
    const auto kept = std::min(from.size(), to.size());
    for (std::size_t i = 0; i < kept; ++i) all[to[i]] = merge(element, before[from[i]], all[to[i]]);
    for (auto i = kept; i < from.size(); ++i) note_removed(element, before[from[i]]);
    for (auto i = kept; i < to.size(); ++i) add(element, all[to[i]]);
  }
  return join_elements(all);
}

// ---- added and removed values ------------------------------------------------------------------

void exact_merge::note_originals(const schema_type& type, std::string_view stored) {
  for_each_contained(type, stored, [this](const schema_type& inner, std::string_view value) {
    if (!known_part_of(earlier_, inner, value).has_unknown_field) return;
    originals_[inner.name].insert(visible(inner, value));
  });
}

void exact_merge::add(const schema_type& type, std::string_view value) {
  for_each_contained(type, value, [this](const schema_type& inner, std::string_view one) {
    if (inner.unit == json_unit) count_objects(one, true);
    if (inner.kind != type_kind::structure) return;
    added_.insert(inner.name);
    const auto same_type = originals_.find(inner.name);
    if (same_type != originals_.end() && same_type->second.contains(visible(inner, one))) {
      is_ambiguous_ = true;
    }
    const auto members = split_members(one);
    for (const auto& [name, field] : earlier_.structs.at(inner.name)) {
      if (members.contains(name) || added_defaults_.insert(&field).second) {
        add(field.type, value_or_default(members, name, field));
      }
    }
  });
}

void exact_merge::remove(const schema_type& type, std::string_view stored) {
  require_readable(earlier_, type, stored);
  note_removed(type, stored);
}

void exact_merge::note_removed(const schema_type& type, std::string_view stored) {
  for_each_contained(type, stored, [this](const schema_type& inner, std::string_view one) {
    if (inner.unit == json_unit) count_objects(one, false);
    if (inner.kind != type_kind::structure) return;
    const auto& known = earlier_.structs.at(inner.name);
    for (const auto& [name, value] : split_members(one)) {
      if (const auto field = known.find(name); field != known.end()) {
        note_removed(field->second.type, value);
      } else {
        removed_.insert(inner.name);
      }
    }
  });
}

void exact_merge::remove_unread(const schema_type& type) {
  for (const auto& inner : type.element) remove_unread(inner);
  if (type.unit == json_unit) removes_unread_json_ = true;
  if (type.kind != type_kind::structure || !unread_structs_.insert(type.name).second) return;
  const auto& known = earlier_.structs.at(type.name);
  for (const auto& [own, later] : matches()) {
    if (own == type.name && newest_.structs.at(later).size() > known.size()) removed_.insert(own);
  }
  for (const auto& [name, field] : known) remove_unread(field.type);
}

bool exact_merge::is_exact() const {
  const auto is_added = [this](const std::string& name) { return added_.contains(name); };
  return !is_ambiguous_ && std::ranges::none_of(removed_, is_added) && !loses_json_members();
}

// ---- values of the type `json` -----------------------------------------------------------------

void exact_merge::count_objects(std::string_view encoded_json, bool is_added) {
  const auto root = nlohmann::json::parse(value_reader(encoded_json).text({}), nullptr, false);
  for (std::vector<const nlohmann::json*> open{&root}; !open.empty();) {
    const auto& next = *open.back();
    open.pop_back();
    if (!next.is_structured()) continue;
    for (const auto& inner : next) open.push_back(&inner);
    if (!next.is_object()) continue;
    std::vector<std::string> names;
    for (const auto& member : next.items()) names.push_back(member.key());
    auto& counts = objects_[std::move(names)];
    ++(is_added ? counts.added : counts.removed);
  }
}

/// No schema describes such a value, which may be a union. An SDK drops the members that its type
/// lacks, so an object disappears, and one with only some of its members is written.
bool exact_merge::loses_json_members() const {
  std::size_t compared = 0;
  for (const auto& [names, counts] : objects_) {
    if (removes_unread_json_ && counts.added > counts.removed) return true;
    if (counts.removed <= counts.added) continue;
    for (const auto& [fewer, other] : objects_) {
      compared += names.size() + 1;
      if (compared > compared_names_max) return true;
      if (other.added > 0 && fewer.size() < names.size() && std::ranges::includes(names, fewer)) {
        return true;
      }
    }
  }
  return false;
}

}  // namespace troupe::durable
