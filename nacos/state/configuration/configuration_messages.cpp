#include "nacos/state/configuration/configuration_messages.hpp"

#include "nacos/state/configuration/configuration_forms.hpp"

namespace troupe::processors::config {

namespace {

constexpr std::string_view item_record = "ITEM";
constexpr std::string_view history_record = "HISTORY";
constexpr std::string_view release_record = "RELEASE";
/// Of the answers to changes.
constexpr std::string_view write_verb = "WRITE";

constexpr auto publish_type = config_payloads.command<publish>(verb_publish);
constexpr auto remove_type = config_payloads.command<remove>(verb_remove);
constexpr auto remove_matching_type =
    config_payloads.command<remove_matching>(verb_remove_matching);
constexpr auto remove_ids_type = config_payloads.command<remove_ids>(verb_remove_ids);
constexpr auto history_trim_type = config_payloads.command<history_trim>(verb_history_trim);
constexpr auto release_type = config_payloads.command<release>(verb_release);
constexpr auto release_remove_type = config_payloads.command<release_remove>(verb_release_remove);
constexpr auto write_reply_type = config_payloads.reply<write_reply>(write_verb);
constexpr auto trim_reply_type = config_payloads.reply<trim_reply>(verb_history_trim);
constexpr auto item_type = config_payloads.record<item>(item_record);
constexpr auto kept_release_type = config_payloads.record<kept_release>(release_record);
constexpr auto history_row_type = config_payloads.record<history_row>(history_record);

}  // namespace

void fields(auto& f, is<publish> auto& m) {
  f("key", m.key);
  f("content", m.content, as::binary{content_bytes_max});
  f.require(!m.content.empty(), "content: is empty");
  f("md5", m.md5, as::text{md5_bytes});
  f("type", m.type, as::text{type_bytes_max});
  f("encrypted data key", m.encrypted_key, as::text{encrypted_key_bytes_max});
  f("app name", m.app_name, as::optional{as::text{short_text_bytes_max}});
  f("description", m.description, as::optional{as::text{short_text_bytes_max}});
  f("use", m.use, as::optional{as::text{short_text_bytes_max}});
  f("effect", m.effect, as::optional{as::text{short_text_bytes_max}});
  f("schema", m.schema, as::optional{as::text{schema_bytes_max}});
  f("tags", m.tags, as::optional{as::list{tags_max, "tags", as::text{tag_bytes_max}}});
  f("expected md5", m.expected_md5, as::optional{as::text{md5_bytes}});
  f("source", m.source);
  f("stamp", m.stamp);
}

void fields(auto& f, is<release> auto& m) {
  f("publication", m.what);
  f("audience", m.to);
}

void fields(auto& f, is<release_remove> auto& m) {
  f("key", m.key);
  f("audience", m.to);
  f("source", m.source);
  f("stamp", m.stamp);
}

void fields(auto& f, is<remove> auto& m) {
  f("key", m.key);
  f("source", m.source);
  f("stamp", m.stamp);
}

void fields(auto& f, is<remove_matching> auto& m) {
  f("removal", m.what);
  f("expected md5", m.expected_md5, as::text{md5_bytes});
}

void fields(auto& f, is<remove_ids> auto& m) {
  f("ids", m.ids, as::list{ids_max, "id"});
  f("source", m.source);
  f("stamp", m.stamp);
}

void fields(auto& f, is<history_trim> auto& m) {
  f("from_ms", m.from_ms, as::at_most{stamp_ms_max});
  f("before_ms", m.before_ms, as::at_most{stamp_ms_max});
}

void fields(auto& f, is<write_reply> auto& m) {
  f("done", m.done);
  f("existed", m.existed);
  f("md5", m.md5, as::text{md5_bytes});
}

void fields(auto& f, is<trim_reply> auto& m) {
  f("erased", m.erased);
  f("more", m.more);
  f("reached_ms", m.reached_ms);
}

std::string encode(const publish& c) {
  return publish_type.encode(c);
}

std::string encode(const release& c) {
  return release_type.encode(c);
}

std::string encode(const release_remove& c) {
  return release_remove_type.encode(c);
}

std::string encode(const remove& c) {
  return remove_type.encode(c);
}

std::string encode(const remove_matching& c) {
  return remove_matching_type.encode(c);
}

std::string encode(const remove_ids& c) {
  return remove_ids_type.encode(c);
}

std::string encode(const history_trim& c) {
  return history_trim_type.encode(c);
}

std::string encode(const write_reply& r) {
  return write_reply_type.encode(r);
}

std::string encode(const trim_reply& r) {
  return trim_reply_type.encode(r);
}

std::string encode_record(const item& i) {
  return item_type.encode(i);
}

std::string encode_record(const kept_release& kept) {
  return kept_release_type.encode(kept);
}

std::string encode_record(const history_row& row) {
  return history_row_type.encode(row);
}

decoded<change> decode_change(std::string_view bytes) {
  return decode_any<change>(bytes, publish_type, remove_type, remove_ids_type, history_trim_type,
                            release_type, release_remove_type, remove_matching_type);
}

decoded<write_reply> decode_write_reply(std::string_view bytes) {
  return write_reply_type.decode(bytes);
}

decoded<trim_reply> decode_trim_reply(std::string_view bytes) {
  return trim_reply_type.decode(bytes);
}

decoded<item> decode_item(std::string_view bytes) {
  return item_type.decode(bytes);
}

decoded<kept_release> decode_release(std::string_view bytes) {
  return kept_release_type.decode(bytes);
}

decoded<history_row> decode_history_row(std::string_view bytes) {
  return history_row_type.decode(bytes);
}

}  // namespace troupe::processors::config
