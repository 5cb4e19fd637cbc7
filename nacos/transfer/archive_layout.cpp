#include "nacos/transfer/archive_layout.hpp"

#include <algorithm>
#include <set>

#include "http/dialect/naming_text.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::http {

namespace {

using entry_names = std::set<std::string_view>;

/// "a/b/c" → "a/b/"
std::string_view folder_of(std::string_view path) {
  return path.substr(0, path.rfind('/') + 1);
}

/// "a/b/c" → "a/". Requires a slash.
std::string_view folder_above(std::string_view path) {
  return folder_of(path.substr(0, path.rfind('/')));
}

bool is_by_system(std::string_view path, const entry_names& all) {
  const auto folder = folder_of(path);
  const auto name = path.substr(folder.size());
  if (name.starts_with("._")) {
    // macOS stores the attributes of the file or folder X in ._X.
    const auto described = std::string(folder).append(name.substr(2));
    const auto below = all.lower_bound(described + '/');
    if (all.contains(described) || (below != all.end() && below->starts_with(described + '/'))) {
      return true;
    }
  }
  return folder.starts_with("__MACOSX/") || folder.find("/__MACOSX/") != std::string_view::npos ||
         name == ".DS_Store" || equal_ignoring_case(name, "Thumbs.db") ||
         equal_ignoring_case(name, "desktop.ini");
}

/// For each folder, the number of FOLDER/GROUP/DATAID files.
std::map<std::string_view, std::size_t> count_by_folder(const entry_names& all) {
  std::map<std::string_view, std::size_t> counts;
  for (const auto path : all) {
    if (!folder_of(path).empty() && !is_by_system(path, all)) ++counts[folder_above(path)];
  }
  return counts;
}

/// The outermost one, and of two the newer. GROUP/.meta.yml is a configuration, because there are
/// no groups beside it.
const zip_reader::file* find_list(const std::vector<zip_reader::file>& files,
                                  const std::map<std::string_view, std::size_t>& counts) {
  const zip_reader::file* best = nullptr;
  const auto rank = [](std::string_view path) {
    return std::pair(folder_of(path).size(), path.ends_with(older_list));
  };
  for (const auto& f : files) {
    const auto folder = folder_of(f.name);
    const auto name = std::string_view(f.name).substr(folder.size());
    const bool is_list =
        (name == newer_list || name == older_list) && (folder.empty() || counts.contains(folder));
    if (is_list && (best == nullptr || rank(f.name) < rank(best->name))) best = &f;
  }
  return best;
}

/// Without a metadata file: the only folder with groups, unless most files are outside of it.
std::string_view wrapping_folder(std::map<std::string_view, std::size_t> counts) {
  const auto outside = counts[""];
  counts.erase("");
  return counts.size() == 1 && counts.begin()->second > outside ? counts.begin()->first : "";
}

std::string name_in_entry(std::string_view segment) {
  return percent_decode(segment).value_or(std::string(segment));
}

}  // namespace

std::string entry_name(std::string_view group, std::string_view data_id) {
  const auto segment = [](std::string_view name) {
    // Windows ignores further dots at the end of a name.
    const bool is_dots = name.find_first_not_of('.') == std::string_view::npos;
    return is_dots ? "%2E" + std::string(name.substr(1)) : std::string(name);
  };
  auto path = segment(group) + '/' + segment(data_id);
  if (path[1] == ':') path.replace(1, 1, "%3A");
  return path;
}

archive_layout layout_of(const std::vector<zip_reader::file>& files) {
  entry_names all;
  for (const auto& f : files) all.insert(f.name);
  const auto counts = count_by_folder(all);
  archive_layout out;
  out.list = find_list(files, counts);
  const auto root = out.list != nullptr ? folder_of(out.list->name) : wrapping_folder(counts);
  std::set<std::pair<std::string, std::string>> seen;
  for (const auto& f : files) {
    if (&f == out.list) continue;
    const auto folder = folder_of(f.name);
    archive_layout::entry e{{}, {}, &f, is_by_system(f.name, all)};
    std::string why;
    if (folder.size() <= root.size() + 1 || folder_above(f.name) != root) {
      why = f.name;
    } else {
      e.group = name_in_entry(folder.substr(root.size(), folder.size() - root.size() - 1));
      e.data_id = name_in_entry(std::string_view(f.name).substr(folder.size()));
      if (!seen.emplace(e.group, e.data_id).second) why = "Duplicate file: " + f.name;
    }
    // Such as GBK from Windows. The name of the wrapping folder does not matter.
    const auto inner = f.name.substr(f.name.starts_with(root) ? root.size() : 0);
    if (!examine(inner).valid) why = "File name is not UTF-8: " + percent_encode(inner);
    if (why.empty()) {
      out.entries.push_back(std::move(e));
    } else if (!e.is_by_system) {
      out.unrecognized.push_back(std::move(why));
    }
  }
  return out;
}

}  // namespace troupe::http
