// archive_layout: finds the metadata file and the GROUP/DATAID files among the entries of an
// archive, which a user may have unpacked and repacked. Independent of the files' contents.
//
// The entries may be inside one folder. __MACOSX, ._NAME beside NAME, .DS_Store, Thumbs.db and
// desktop.ini are skipped unless the metadata lists them. Duplicate files and names that are not
// UTF-8 are reported.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "nacos/transfer/zip_reader.hpp"

namespace troupe::http {

constexpr std::string_view newer_list = ".metadata.yml";
constexpr std::string_view older_list = ".meta.yml";

/// "GROUP/DATAID". A name that would be a parent folder or a Windows drive is percent-encoded,
/// which is unambiguous because names cannot contain '%'.
std::string entry_name(std::string_view group, std::string_view data_id);

struct archive_layout {
  struct entry {
    std::string group;
    std::string data_id;
    const zip_reader::file* file = nullptr;
    /// Named like a file that operating systems add to folders, such as .DS_Store.
    bool is_by_system = false;
  };

  const zip_reader::file* list = nullptr;  ///< the metadata file, if there is one
  std::vector<entry> entries;              ///< in the archive's order, without duplicates
  std::vector<std::string> unrecognized;   ///< the other files, except those of operating systems
};

/// The result points into `files`.
archive_layout layout_of(const std::vector<zip_reader::file>& files);

}  // namespace troupe::http
