// marks: remembers in Troupe what the import last wrote for each account and service. An item that
// is otherwise now was changed or deleted in Troupe. Configurations have their history for that.
// Independent of what the items mean.
//
// An item without a mark counts as changed if it differs, except for a service or cluster that has
// only the default settings. Namespaces have no marks: their names and descriptions are replaced.
// Until the cluster's upgrade is finished there are no marks, and the import adds a note.
#pragma once

#include <cstdint>
#include <map>
#include <string>

#include "apps/ctl/import/inventory.hpp"
#include "apps/ctl/import/server.hpp"

namespace troupe::apps::importing {

class import_marks {
 public:
  explicit import_marks(const cluster_client& into) : troupe_(product::troupe, into, "") {}

  /// Reads the marks of these items, unless it has them.
  void load(const inventory& of);
  /// Of a loaded item. `found` is Troupe's record, or null if it has none.
  [[nodiscard]] bool is_changed_in_troupe(const difference& d, const record* found) const;
  /// Troupe has this record as Nacos does. Null: the import has removed the item.
  void set(const item& which, const record* imported);
  /// Stores what was set. Returns an empty string, or why that has failed.
  [[nodiscard]] std::string store();

 private:
  const server troupe_;
  // Checksums of records by those of their names; 0 for no mark.
  std::map<std::uint64_t, std::uint64_t> marks_;
  std::map<std::uint64_t, std::uint64_t> unstored_;
};

}  // namespace troupe::apps::importing
