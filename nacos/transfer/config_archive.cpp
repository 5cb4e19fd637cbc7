#include "nacos/transfer/config_archive.hpp"

#include <algorithm>
#include <optional>
#include <utility>

#include "codec/utf8.hpp"
#include "http/wire/text_forms.hpp"
#include "nacos/transfer/archive_layout.hpp"

namespace troupe::http {

namespace {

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

/// Parses `key=value` lines with any line ending.
metadata_item read_older_list(std::string_view text, std::vector<std::string>& unrecognized) {
  metadata_item found;
  if (text.starts_with("\ufeff")) text.remove_prefix(3);
  bool has_other_lines = false;
  while (!text.empty()) {
    const auto line = text.substr(0, text.find_first_of("\r\n"));
    text.remove_prefix(std::min(text.size(), line.size() + 1));
    if (const auto equals = line.find('='); equals != std::string_view::npos) {
      found.emplace(trimmed(line.substr(0, equals)), trimmed(line.substr(equals + 1)));
    } else if (!trimmed(line).empty() && !line.starts_with('#')) {
      has_other_lines = true;
    }
  }
  if (has_other_lines) {
    unrecognized.push_back("Lines that are not KEY=VALUE: " + std::string(older_list));
  }
  return found;
}

/// The details that config_archive_writer left in the comment of a file. Other comments are
/// ignored.
std::optional<metadata_item> commented_details(const zip_reader::file& file) {
  if (!file.comment.starts_with("metadata:")) return std::nullopt;
  auto listed = read_metadata_list(file.comment);
  if (!listed || listed->size() != 1) return std::nullopt;
  return std::move(listed->front());
}

archived_configs read_older(archive_layout layout, std::string_view list) {
  archived_configs out{{}, std::move(layout.unrecognized)};
  const auto applications = read_older_list(list, out.unrecognized);
  for (const auto& e : layout.entries) {
    auto details = commented_details(*e.file);
    if (!details) {
      if (e.is_by_system) continue;
      details.emplace();
      if (const auto type = type_by_name(e.data_id); !type.empty()) details->emplace("type", type);
      const auto app = applications.find(older_name(e.group, e.data_id));
      if (app != applications.end()) details->emplace("appName", app->second);
    }
    details->insert_or_assign("group", e.group);
    details->insert_or_assign("dataId", e.data_id);
    out.found.push_back({std::move(*details), e.file});
  }
  return out;
}

archived_configs read_newer(archive_layout layout, std::vector<metadata_item> listed) {
  archived_configs out{{}, std::move(layout.unrecognized)};
  std::map<std::pair<std::string, std::string>, const archive_layout::entry*> by_name;
  for (const auto& e : layout.entries) by_name.emplace(std::pair(e.group, e.data_id), &e);
  for (auto& details : listed) {
    const auto found = by_name.find({details["group"], details["dataId"]});
    if (found == by_name.end()) {
      out.unrecognized.push_back("Item not found in file: " + details["group"] + "/" +
                                 details["dataId"]);
      continue;
    }
    out.found.push_back({std::move(details), found->second->file});
    by_name.erase(found);
  }
  for (const auto& [name, e] : by_name) {
    if (e->is_by_system) continue;
    out.unrecognized.push_back("Item not found in metadata: " + e->file->name);
  }
  return out;
}

metadata_item details_of(const processors::config::item& i) {
  // Also when empty, so that an import replaces the values of an existing configuration.
  metadata_item details{{"configTags", tag_list(i)}};
  details.emplace("group", i.key.config_group);
  details.emplace("dataId", i.key.data_id);
  details.emplace("type", i.type);
  details.emplace("appName", i.app_name);
  details.emplace("desc", i.description);
  for (const auto& [name, text] :
       {std::pair("use", i.use), std::pair("effect", i.effect), std::pair("schema", i.schema)}) {
    if (!text.empty()) details.emplace(name, text);
  }
  if (!i.encrypted_key.empty() || is_named_encrypted(i.key.data_id)) {
    details.emplace("encryptedDataKey", i.encrypted_key);
  }
  return details;
}

}  // namespace

std::string tag_list(const processors::config::item& i) {
  std::string list;
  for (const auto tag : i.tags) list.append(list.empty() ? "" : ",").append(tag);
  return list;
}

bool is_named_encrypted(std::string_view data_id) {
  constexpr std::string_view prefix = "cipher-";
  return data_id.starts_with(prefix) && data_id != prefix;
}

void config_archive_writer::add(const processors::config::item& i, std::string_view content) {
  const auto name = entry_name(i.key.config_group, i.key.data_id);
  auto details = details_of(i);
  const bool is_newer = form_ == archive_form::newer;
  const auto comment = is_newer ? std::string() : write_metadata_list({details});
  if (comment.size() > zip_comment_bytes_max) {
    error_ = "the details of " + name + " are too long for export=true; use exportV2=true";
    return;
  }
  files_.push_back({name, std::string(content), comment});
  bytes_ += name.size() + content.size() + comment.size();
  if (is_newer) return details_.push_back(std::move(details));
  // Nacos rejects the whole archive for one of these characters.
  if (!i.app_name.empty() && i.app_name.find_first_of("=|\r\n") == std::string_view::npos) {
    older_lines_.append(older_name(i.key.config_group, i.key.data_id)).append("=");
    older_lines_.append(i.app_name).append("\r\n");
  }
}

raft::expected<std::string, std::string> config_archive_writer::finish() && {
  if (!error_.empty()) return raft::unexpected(error_);
  if (form_ == archive_form::newer) {
    files_.push_back({std::string(newer_list), write_metadata_list(details_)});
  }
  if (!older_lines_.empty()) files_.push_back({std::string(older_list), std::move(older_lines_)});
  return pack_zip(std::move(files_), time_ms_, zip_limits().ratio_max);
}

raft::expected<archived_configs, std::string> read_config_archive(const zip_reader& zip) {
  auto layout = layout_of(zip.files());
  if (layout.list == nullptr) return read_older(std::move(layout), {});
  const auto& name = layout.list->name;
  const auto list = zip.unpack(*layout.list);
  if (!list) return raft::unexpected(list.error());
  if (!codec::is_utf8(*list)) return raft::unexpected(name + ": not UTF-8 text; save it as UTF-8");
  if (!name.ends_with(newer_list)) return read_older(std::move(layout), *list);
  auto listed = read_metadata_list(*list);
  if (!listed) return raft::unexpected(name + ": " + listed.error());
  return read_newer(std::move(layout), std::move(*listed));
}

}  // namespace troupe::http
