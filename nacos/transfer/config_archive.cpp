#include "nacos/transfer/config_archive.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "http/wire/text_forms.hpp"

namespace troupe::http {

namespace {

constexpr std::string_view newer_list = ".metadata.yml";
constexpr std::string_view older_list = ".meta.yml";

/// The older list's key for the application of G/app.yaml: "G.app~yaml.app".
std::string older_name(std::string_view group, std::string_view data_id) {
  std::string id(data_id);
  if (const auto dot = id.rfind('.'); dot != std::string::npos) id[dot] = '~';
  return std::string(group).append(".").append(id).append(".app");
}

/// Infers the type from the file extension. Empty if unknown.
std::string_view type_by_name(std::string_view data_id) {
  const auto end = data_id.substr(std::min(data_id.rfind('.'), data_id.size() - 1) + 1);
  if (equal_ignoring_case(end, "yml")) return "yaml";
  if (equal_ignoring_case(end, "htm")) return "html";
  for (const std::string_view type : {"properties", "xml", "json", "html", "yaml", "toml"}) {
    if (equal_ignoring_case(end, type)) return type;
  }
  return equal_ignoring_case(end, "txt") ? "text" : std::string_view();
}

/// Files that operating systems add to folders.
bool is_by_system(std::string_view name) {
  return name.starts_with("__MACOSX/") || name.ends_with("/.DS_Store") ||
         name.ends_with("/Thumbs.db") || name == ".DS_Store" || name == "Thumbs.db";
}

/// Group and data id of "GROUP/DATAID".
std::optional<std::pair<std::string, std::string>> names_in(std::string_view file) {
  const auto slash = file.find('/');
  if (slash == std::string_view::npos || slash == 0 || slash + 1 == file.size()) {
    return std::nullopt;
  }
  if (file.find('/', slash + 1) != std::string_view::npos) return std::nullopt;
  return std::pair(std::string(file.substr(0, slash)), std::string(file.substr(slash + 1)));
}

class archive_files {
 public:
  explicit archive_files(const zip_reader& zip) {
    for (const auto& f : zip.files()) {
      if (!is_by_system(f.name)) files_.push_back(&f);
    }
    // Someone who unpacked an archive may have repacked its enclosing folder.
    for (const auto list : {newer_list, older_list}) {
      for (const auto* f : files_) {
        const auto folder = std::string_view(f->name).substr(0, f->name.rfind('/') + 1);
        if (f->name.substr(folder.size()) != list || list_ != nullptr) continue;
        list_ = f;
        folder_ = folder;
      }
    }
  }

  /// The metadata file, or null if there is none.
  [[nodiscard]] const zip_reader::file* list() const { return list_; }
  [[nodiscard]] bool is_newer() const {
    return list_ != nullptr && list_->name.ends_with(newer_list);
  }

  /// Calls `take(group, data id, file)` for each configuration.
  template <class Take>
  void each(std::vector<std::string>& unrecognized, const Take& take) const {
    for (const auto* f : files_) {
      if (f == list_) continue;
      std::string_view name = f->name;
      const bool is_beside = name.starts_with(folder_);
      if (is_beside) name.remove_prefix(folder_.size());
      const auto names = is_beside ? names_in(name) : std::nullopt;
      names ? take(names->first, names->second, *f) : unrecognized.push_back(f->name);
    }
  }

 private:
  std::vector<const zip_reader::file*> files_;
  const zip_reader::file* list_ = nullptr;
  std::string_view folder_;
};

/// Parses `key=value` lines with any line ending.
metadata_item read_older_list(std::string_view text) {
  metadata_item found;
  while (!text.empty()) {
    const auto line = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    const auto equals = line.find('=');
    if (equals == std::string_view::npos) continue;
    found.emplace(trimmed(line.substr(0, equals)), trimmed(line.substr(equals + 1)));
  }
  return found;
}

archived_configs read_older(const archive_files& files, const metadata_item& applications) {
  archived_configs out;
  files.each(out.unrecognized, [&](const auto& group, const auto& data_id, const auto& file) {
    metadata_item details{{"group", group}, {"dataId", data_id}};
    if (const auto type = type_by_name(data_id); !type.empty()) details.emplace("type", type);
    const auto app = applications.find(older_name(group, data_id));
    if (app != applications.end()) details.emplace("appName", app->second);
    out.found.push_back({std::move(details), &file});
  });
  return out;
}

archived_configs read_newer(const archive_files& files, std::vector<metadata_item> listed) {
  archived_configs out;
  std::map<std::pair<std::string, std::string>, const zip_reader::file*> by_name;
  files.each(out.unrecognized, [&](const auto& group, const auto& data_id, const auto& file) {
    by_name.emplace(std::pair(group, data_id), &file);
  });
  for (auto& details : listed) {
    const auto found = by_name.find({details["group"], details["dataId"]});
    if (found == by_name.end()) {
      out.unrecognized.push_back("Item not found in file: " + details["group"] + "/" +
                                 details["dataId"]);
      continue;
    }
    if (const auto tags = details.find("configTags"); tags != details.end()) {
      details.insert_or_assign("config_tags", tags->second);
    }
    out.found.push_back({std::move(details), found->second});
    by_name.erase(found);
  }
  for (const auto& [name, file] : by_name) {
    out.unrecognized.push_back("Item not found in metadata: " + file->name);
  }
  return out;
}

}  // namespace

std::string tag_list(const processors::config::item& i) {
  std::string list;
  for (const auto tag : i.tags) list.append(list.empty() ? "" : ",").append(tag);
  return list;
}

void config_archive_writer::add(const processors::config::item& i, std::string_view content) {
  const auto& [tenant, group, data_id] = i.key;
  files_.add(std::string(group).append("/").append(data_id), content);
  metadata_item details{{"group", std::string(group)}, {"dataId", std::string(data_id)}};
  details.emplace("type", i.type);
  const std::pair<const char*, std::string> more[] = {{"appName", std::string(i.app_name)},
                                                      {"desc", std::string(i.description)},
                                                      {"configTags", tag_list(i)}};
  for (const auto& [name, text] : more) {
    if (!text.empty()) details.emplace(name, text);
  }
  details_.push_back(std::move(details));
}

std::string config_archive_writer::finish() && {
  if (form_ == archive_form::newer) {
    files_.add(newer_list, write_metadata_list(details_));
    return std::move(files_).finish();
  }
  std::string list;
  for (const auto& details : details_) {
    const auto app = details.find("appName");
    if (app == details.end()) continue;
    list.append(older_name(details.at("group"), details.at("dataId")));
    list.append("=").append(app->second).append("\r\n");
  }
  if (!list.empty()) files_.add(older_list, list);
  return std::move(files_).finish();
}

raft::expected<archived_configs, std::string> read_config_archive(const zip_reader& zip) {
  const archive_files files(zip);
  if (files.list() == nullptr) return read_older(files, {});
  const auto list = zip.unpack(*files.list());
  if (!list) return raft::unexpected(list.error());
  if (!files.is_newer()) return read_older(files, read_older_list(*list));
  auto listed = read_metadata_list(*list);
  if (!listed) return raft::unexpected(files.list()->name + ": " + listed.error());
  return read_newer(files, std::move(*listed));
}

}  // namespace troupe::http
