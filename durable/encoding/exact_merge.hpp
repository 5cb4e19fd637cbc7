// exact_merge: gives what one handler of an earlier version writes the fields that later versions
// have stored, and finds out whether that needs a guess. Deterministic. Independent of shards.
//
// An actor has an identity, so its own fields always stay. The structs inside it have none: a
// handler that edits a payout writes the same bytes as one that replaces it with a new payout. So a
// struct keeps its unknown fields only if its known ones are unchanged. Any other change counts as
// removing one value and adding another. The result is exact unless it
//
//   1. removes a struct with unknown fields and adds one of that type, as an edit or a move does,
//   2. adds a copy of such a struct, or
//   3. changes a list so that equal elements with different unknown fields cannot be told apart.
#pragma once

#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "durable/encoding/schema.hpp"

namespace troupe::durable {

/// Stored values must be valid in `newest`, and the handler's in `earlier`. All functions throw
/// std::runtime_error if a stored value is corrupt.
class exact_merge {
 public:
  /// The schemas must outlive it.
  exact_merge(const schema& earlier, const schema& newest) : earlier_(earlier), newest_(newest) {}

  /// Returns `changed` with the unknown fields of `stored`. Call it first, even if nothing differs.
  std::string replace_state(const schema_type& type, std::string_view stored,
                            std::string_view changed);
  /// Likewise for any other value, such as a row.
  std::string replace(const schema_type& type, std::string_view stored, std::string_view changed);
  void add(const schema_type& type, std::string_view value);
  void remove(const schema_type& type, std::string_view stored);
  /// Removes values that are too many to read, so any of them may have unknown fields.
  void remove_unread(const schema_type& type);

  /// If not, the returned values must not be stored.
  [[nodiscard]] bool is_exact() const;

 private:
  const std::vector<struct_pair>& matches();
  /// Of the JSON objects with one set of member names.
  struct object_counts {
    std::uint64_t added = 0;
    std::uint64_t removed = 0;
  };

  /// Equal for two values exactly if `earlier` sees no difference.
  [[nodiscard]] std::string visible(const schema_type& type, std::string_view value) const;
  void note_originals(const schema_type& type, std::string_view stored);
  std::string merge(const schema_type& type, std::string_view stored, std::string_view changed);
  std::string merge_fields(const schema_type& type, std::string_view stored,
                           std::string_view changed);
  std::string merge_map(const schema_type& element, std::string_view stored,
                        std::string_view changed);
  std::string merge_list(const schema_type& element, std::string_view stored,
                         std::string_view changed);
  void note_removed(const schema_type& type, std::string_view stored);
  void count_objects(std::string_view encoded_json, bool is_added);
  [[nodiscard]] bool loses_json_members() const;

  const schema& earlier_;
  const schema& newest_;
  std::vector<struct_pair> matches_;  ///< empty until matches() is called
  // These three are by the name of a struct.
  by_name<std::set<std::string>> originals_;  ///< visible() of those with unknown fields
  std::set<std::string> removed_;             ///< only if it had unknown fields
  std::set<std::string> added_;
  // These two end the recursion through types and defaults.
  std::set<std::string> unread_structs_;
  std::set<const schema_field*> added_defaults_;
  std::map<std::vector<std::string>, object_counts> objects_;
  bool removes_unread_json_ = false;  ///< whose objects may have any members
  bool is_ambiguous_ = false;
};

}  // namespace troupe::durable
