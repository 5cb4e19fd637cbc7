// configuration_forms: parts that several messages of the configuration centre share, as fields of
// a payload. Knows nothing of whole messages.
#pragma once

#include "nacos/state/configuration/configuration_messages.hpp"
#include "processors/configuration/configuration_part.hpp"
#include "processors/payload.hpp"

namespace troupe::processors::config {

constexpr payload_format config_payloads{configuration_format};

void fields(auto& f, is<item_key> auto& m) {
  f.tuple("key", 3);
  f("tenant", m.tenant, as::name_or_empty(tenant_bytes_max));
  f("group", m.config_group, as::name_or_empty(config_group_bytes_max));
  f("data id", m.data_id, as::name_or_empty(data_id_bytes_max));
  f.require(!m.config_group.empty(), "group: is empty");
  f.require(!m.data_id.empty(), "data id: is empty");
}

void fields(auto& f, is<source> auto& m) {
  f.tuple("source", 2);
  f("address", m.address, as::text{short_text_bytes_max});
  f("user", m.user, as::text{short_text_bytes_max});
}

void fields(auto& f, is<audience> auto& m) {
  f.tuple("audience", 2);
  f("audience kind", m.kind, as::at_most{static_cast<std::uint64_t>(audience_kind::tag)});
  f("audience", m.who, as::name{audience_bytes_max, m.kind == audience_kind::everybody});
}

void fields(auto& f, is<item> auto& m) {
  f.tuple("item", 16);
  f("key", m.key);
  f("id", m.id);
  f("md5", m.md5, as::text{md5_bytes});
  f("content bytes", m.content_bytes, as::at_most{content_bytes_max});
  f("type", m.type, as::text{type_bytes_max});
  f("app name", m.app_name, as::text{short_text_bytes_max});
  f("description", m.description, as::text{short_text_bytes_max});
  f("use", m.use, as::text{short_text_bytes_max});
  f("effect", m.effect, as::text{short_text_bytes_max});
  f("schema", m.schema, as::text{schema_bytes_max});
  f("tags", m.tags, as::list{tags_max, "tags", as::text{tag_bytes_max}});
  f("encrypted data key", m.encrypted_key, as::text{encrypted_key_bytes_max});
  f("created_ms", m.created_ms, as::at_most{stamp_ms_max});
  f("modified_ms", m.modified_ms, as::at_most{stamp_ms_max});
  f("created by", m.created_by, as::text{short_text_bytes_max});
  f("created from", m.created_from, as::text{short_text_bytes_max});
}

void fields(auto& f, is<kept_release> auto& m) {
  f.tuple("release", 2);
  f("audience", m.to);
  f("item", m.item);
}

void fields(auto& f, is<history_row> auto& m) {
  f.tuple("history row", 5);
  f("row id", m.id);
  std::string letter(1, static_cast<char>(m.operation));
  f("history operation", letter, as::text{1});
  f.require(letter == "I" || letter == "U" || letter == "D",
            "history operation: is none of I, U, D");
  f.set(m.operation, static_cast<history_operation>(letter[0]));
  f("source", m.source);
  f("stamped_ms", m.stamped_ms, as::at_most{stamp_ms_max});
  f("item", m.item);
}

// ---- for hand-written encoders and decoders ----

/// Every payload of the group begins with a text: the verb, or in records what is kept.
inline payload_writer begin(payload_kind kind, std::string_view verb, std::uint32_t fields) {
  payload_writer w(configuration_format, kind, fields + 1);
  w.text(verb);
  return w;
}

inline void expect(payload_reader& r, std::string_view verb) {
  if (r.text("verb") != verb) r.fail("verb: is not " + std::string(verb));
}

template <class T>
decoded<T> finished(payload_reader& r, T value) {
  return r.finish(std::move(value));
}

inline void write(payload_writer& w, const item_key& k) {
  w("key", k);
}
inline void write(payload_writer& w, const std::vector<std::string_view>& texts) {
  w("texts", texts, as::list{SIZE_MAX, "text"});
}
inline void write(payload_writer& w, const source& s) {
  w("source", s);
}
inline void write(payload_writer& w, const audience& a) {
  w("audience", a);
}
inline void write(payload_writer& w, const item& i) {
  w("item", i);
}
inline void write(payload_writer& w, const kept_release& r) {
  w("release", r);
}
inline void write(payload_writer& w, const history_row& r) {
  w("row", r);
}

/// A text without NUL bytes, which part the names in the keys of the state.
inline std::string_view read_name(payload_reader& r, std::string_view field,
                                  std::size_t bytes_max) {
  return r.name(field, bytes_max, true);
}
inline std::vector<std::string_view> read_texts(payload_reader& r, std::string_view field,
                                                std::size_t count_max, std::size_t bytes_max) {
  std::vector<std::string_view> texts;
  r(field, texts, as::list{count_max, field, as::text{bytes_max}});
  return texts;
}
inline item_key read_key(payload_reader& r) {
  return r.read<item_key>();
}
inline source read_source(payload_reader& r) {
  return r.read<source>();
}
inline audience read_audience(payload_reader& r) {
  return r.read<audience>();
}
inline item read_item(payload_reader& r) {
  return r.read<item>();
}
inline kept_release read_release(payload_reader& r) {
  return r.read<kept_release>();
}
inline history_row read_history_row(payload_reader& r) {
  return r.read<history_row>();
}

}  // namespace troupe::processors::config
