#include "nacos/http/config/config_bodies.hpp"

#include <algorithm>
#include <utility>

#include "http/dialect/nacos_result.hpp"
#include "http/wire/date_forms.hpp"

namespace troupe::http {

namespace {

namespace cfg = processors::config;
using json = nlohmann::ordered_json;

json text_or_null(std::string_view text) {
  return text.empty() ? json(nullptr) : json(text);
}

/// Clients know a missing list of tags as null.
json tags_of(const cfg::item& i) {
  std::string joined;
  for (const auto tag : i.tags) joined.append(joined.empty() ? "" : ",").append(tag);
  return text_or_null(joined);
}

std::string_view media_type(std::string_view type) {
  if (type == "json") return "application/json;charset=UTF-8";
  if (type == "xml") return "application/xml;charset=UTF-8";
  if (type == "html") return "text/html;charset=UTF-8";
  return "text/plain;charset=UTF-8";
}

json page_of(std::uint64_t total, const cfg::page_wanted& page, json items) {
  json out = json::object();
  out["totalCount"] = total;
  out["pageNumber"] = page.number;
  out["pagesAvailable"] = (total + page.size - 1) / page.size;
  out["pageItems"] = std::move(items);
  return out;
}

void put_catalog(json& out, const cfg::item& i) {
  out["createTime"] = i.created_ms;
  out["modifyTime"] = i.modified_ms;
  out["createUser"] = text_or_null(i.created_by);
  out["createIp"] = text_or_null(i.created_from);
  out["desc"] = text_or_null(i.description);
  out["use"] = text_or_null(i.use);
  out["effect"] = text_or_null(i.effect);
}

json listed(const cfg::item& i, json content) {
  json out = json::object();
  out["id"] = std::to_string(i.id);
  out["dataId"] = i.key.data_id;
  out["group"] = i.key.config_group;
  out["content"] = std::move(content);
  out["md5"] = nullptr;
  out["encryptedDataKey"] = i.encrypted_key;
  out["tenant"] = i.key.tenant;
  out["appName"] = i.app_name;
  out["type"] = i.type;
  return out;
}

/// The details that history keeps beside the content: a JSON text inside the JSON. Nacos prefixes
/// three of the names with `c_`; the v1 and v2 history has them without.
std::string extra_of(const cfg::item& i, bool also_prefixed = true) {
  json out = json::object();
  const auto put = [&](const std::string& name, const json& value) {
    if (!value.is_null()) out[name] = value;
  };
  put("type", text_or_null(i.type));
  put("src_user", text_or_null(i.created_by));
  for (const std::string prefix : {"", "c_"}) {
    if (!prefix.empty() && !also_prefixed) break;
    put(prefix + "desc", text_or_null(i.description));
    put(prefix + "use", text_or_null(i.use));
    put(prefix + "schema", text_or_null(i.schema));
  }
  put("effect", text_or_null(i.effect));
  put("config_tags", tags_of(i));
  return out.dump(-1, ' ', false, json::error_handler_t::replace);
}

/// A configuration in the lists of Nacos 3.
json summary_of(const cfg::item& i) {
  auto out = v3_names(listed(i, nullptr));
  out.erase("content");
  out["md5"] = i.md5;
  out["createTime"] = i.created_ms;
  out["modifyTime"] = i.modified_ms;
  return out;
}

json history_item(const cfg::history_row& row, json md5, json content) {
  // Padded to the width of a column that Nacos has; clients trim it.
  std::string operation(1, static_cast<char>(row.operation));
  operation.resize(10, ' ');
  json out = json::object();
  out["id"] = std::to_string(row.id);
  out["lastId"] = -1;
  out["dataId"] = row.item.key.data_id;
  out["group"] = row.item.key.config_group;
  out["tenant"] = row.item.key.tenant;
  out["appName"] = row.item.app_name;
  out["md5"] = std::move(md5);
  out["content"] = std::move(content);
  out["srcIp"] = row.source.address;
  out["srcUser"] = text_or_null(row.source.user);
  out["opType"] = operation;
  out["publishType"] = "formal";
  out["grayName"] = "";
  out["extInfo"] = extra_of(row.item, false);
  out["createdTime"] = iso_date(row.stamped_ms);
  out["lastModifiedTime"] = iso_date(row.stamped_ms);
  out["encryptedDataKey"] = row.item.encrypted_key;
  return out;
}

}  // namespace

void forbid_caching(response& r) {
  r.headers.emplace_back("Pragma", "no-cache");
  r.headers.emplace_back("Expires", http_date(0));
  r.headers.emplace_back("Cache-Control", "no-cache,no-store");
}

response config_content(const cfg::item& i, std::string_view content) {
  response r{200, std::string(content), std::string(media_type(i.type)), {}};
  r.headers.emplace_back("Config-Type", i.type);
  r.headers.emplace_back("Content-MD5", i.md5);
  if (!i.encrypted_key.empty()) r.headers.emplace_back("Encrypted-Data-Key", i.encrypted_key);
  forbid_caching(r);
  r.headers.emplace_back("Last-Modified", http_date(i.modified_ms));
  // A page that somebody published must not act as one of the console's.
  r.headers.emplace_back("Content-Security-Policy", "sandbox");
  r.headers.emplace_back("X-Content-Type-Options", "nosniff");
  return r;
}

response config_result(const cfg::item& i, std::string_view content) {
  auto r = result_ok(content);
  for (auto& header : config_content(i, {}).headers) r.headers.push_back(std::move(header));
  return r;
}

json config_details(const cfg::item& i, std::string_view content) {
  auto out = listed(i, content);
  out["md5"] = i.md5;
  put_catalog(out, i);
  out["schema"] = text_or_null(i.schema);
  out["configTags"] = tags_of(i);
  return out;
}

json config_beta(const cfg::kept_release& r, std::string_view content) {
  auto out = listed(r.item, content);
  out["md5"] = r.item.md5;
  out["betaIps"] = r.to.who;
  return out;
}

json config_beta_v3(const cfg::kept_release& r, std::string_view content) {
  const json rule{
      {"type", "beta"}, {"version", "1.0.0"}, {"expr", r.to.who}, {"priority", INT32_MAX}};
  auto out = summary_of(r.item);
  out["content"] = content;
  out["createUser"] = text_or_null(r.item.created_by);
  out["grayName"] = "beta";
  out["grayRule"] = rule.dump(-1, ' ', false, json::error_handler_t::replace);
  return out;
}

json config_for_client(const cfg::item& i, std::string_view content, const cfg::audience& to) {
  json out = json::object();
  out["content"] = content;
  out["contentType"] = i.type;
  out["md5"] = i.md5;
  out["lastModified"] = i.modified_ms;
  out["encryptedDataKey"] = i.encrypted_key;
  out["beta"] = to.kind == cfg::audience_kind::beta;
  out["tag"] = to.kind == cfg::audience_kind::tag ? json(to.who) : json(nullptr);
  out["resultCode"] = 200;
  out["errorCode"] = 0;
  out["success"] = true;
  return out;
}

json v3_names(json shown) {
  constexpr std::pair<std::string_view, const char*> renamed[] = {
      {"group", "groupName"},
      {"tenant", "namespaceId"},
      {"createdTime", "createTime"},
      {"lastModifiedTime", "modifyTime"}};
  json out = json::object();
  for (auto& [name, value] : shown.items()) {
    const auto* const found = std::find_if(std::begin(renamed), std::end(renamed),
                                           [&](const auto& r) { return r.first == name; });
    out[found == std::end(renamed) ? name : std::string(found->second)] = std::move(value);
  }
  if (out.contains("namespaceId") && out["namespaceId"] == "") out["namespaceId"] = "public";
  return out;
}

json config_summaries(const cfg::search_reply& found, const cfg::page_wanted& page) {
  json items = json::array();
  for (const auto& f : found.items) items.push_back(summary_of(f.item));
  return page_of(found.total, page, std::move(items));
}

json config_catalog(const cfg::item& i) {
  json out = json::object();
  put_catalog(out, i);
  out["type"] = i.type;
  out["schema"] = text_or_null(i.schema);
  out["configTags"] = tags_of(i);
  return out;
}

json config_page(const cfg::search_reply& found, const cfg::page_wanted& page) {
  json items = json::array();
  for (const auto& f : found.items) items.push_back(listed(f.item, f.content));
  return page_of(found.total, page, std::move(items));
}

json config_list(const cfg::list_reply& found) {
  json items = json::array();
  for (const auto& i : found.items) {
    items.push_back(listed(i, nullptr));
    items.back()["lastModified"] = i.modified_ms;
  }
  return items;
}

json config_list_v3(const cfg::list_reply& found) {
  json items = json::array();
  for (const auto& i : found.items) items.push_back(summary_of(i));
  return items;
}

json history_page(const cfg::history_reply& found, const cfg::page_wanted& page) {
  json items = json::array();
  for (const auto& row : found.rows) items.push_back(history_item(row, nullptr, nullptr));
  return page_of(found.total, page, std::move(items));
}

json history_details_v3(const cfg::history_row& row, std::string_view content) {
  auto out = v3_names(history_item(row, row.item.md5, content));
  out["extInfo"] = extra_of(row.item);
  out["createTime"] = out["modifyTime"] = row.stamped_ms;
  return out;
}

json history_page_v3(const cfg::history_reply& found, const cfg::page_wanted& page) {
  json items = json::array();
  for (const auto& row : found.rows) {
    auto one = history_details_v3(row, {});
    one.erase("content");
    items.push_back(std::move(one));
  }
  return page_of(found.total, page, std::move(items));
}

json history_change(const cfg::history_row& row, std::string_view before, std::string_view after,
                    const cfg::item* outcome) {
  auto out = history_item(row, nullptr, nullptr);
  out.erase("md5");
  out.erase("content");
  out["opType"] = std::string(1, static_cast<char>(row.operation));
  const bool was_there = row.operation != cfg::history_operation::insert;
  const auto put = [&](const std::string& side, const char* extra, const cfg::item* i,
                       std::string_view content) {
    out[side + "Content"] = content;
    out[side + "Md5"] = i != nullptr ? i->md5 : std::string_view();
    out[side + "EncryptedDataKey"] = i != nullptr ? i->encrypted_key : std::string_view();
    out[extra] = i != nullptr ? extra_of(*i) : std::string();
  };
  put("original", "originalExtInfo", was_there ? &row.item : nullptr, was_there ? before : "");
  put("updated", "updateExtInfo", was_there ? outcome : &row.item, was_there ? after : before);
  return out;
}

json history_details(const cfg::history_row& row, std::string_view content) {
  return history_item(row, row.item.md5, content);
}

}  // namespace troupe::http
