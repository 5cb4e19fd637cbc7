#include "nacos/state/configuration/configuration_queries.hpp"

#include "nacos/state/configuration/configuration_forms.hpp"

namespace troupe::processors::config {

namespace {

/// Our own replies only: every configuration of a namespace with all its fields.
constexpr std::size_t reply_fields_max = 40 * listed_items_max;

constexpr auto get_type = config_payloads.query<get>(query_get);
constexpr auto get_reply_type = config_payloads.reply<get_reply>(query_get);
constexpr auto search_type = config_payloads.query<search>(query_search);
constexpr auto search_reply_type =
    config_payloads.reply<search_reply>(query_search, reply_fields_max);
constexpr auto list_type = config_payloads.query<list>(query_list);
constexpr auto list_reply_type = config_payloads.reply<list_reply>(query_list, reply_fields_max);
constexpr auto list_matches_type = config_payloads.query<list_matches>(query_matches);
constexpr auto list_ids_type = config_payloads.query<list_ids>(query_ids);
constexpr auto get_release_type = config_payloads.query<get_release>(query_release);
constexpr auto release_reply_type = config_payloads.reply<release_reply>(query_release);
constexpr auto history_type = config_payloads.query<history>(query_history);
constexpr auto history_reply_type =
    config_payloads.reply<history_reply>(query_history, reply_fields_max);
constexpr auto get_history_row_type = config_payloads.query<get_history_row>(query_history_row);
constexpr auto previous_history_row_type =
    config_payloads.query<previous_history_row>(query_history_previous);
constexpr auto next_history_row_type = config_payloads.query<next_history_row>(query_history_next);
constexpr auto history_row_reply_type = config_payloads.reply<history_row_reply>(query_history_row);

}  // namespace

void fields(auto& f, is<page_wanted> auto& m) {
  f.tuple("page", 2);
  f("page number", m.number, as::at_most{page_number_max});
  f("page size", m.size, as::at_most{page_size_max});
  f.require(m.number != 0 && m.size != 0, "page: number and size are from 1");
}

void fields(auto& f, is<get> auto& m) {
  f("key", m.key);
}

void fields(auto& f, is<get_reply> auto& m) {
  f("item", m.item, as::optional{});
  f("content", m.content, as::binary{content_bytes_max});
}

void fields(auto& f, is<search> auto& m) {
  f("tenant", m.tenant, as::name_or_empty(tenant_bytes_max));
  f("group", m.config_group, as::name_or_empty(config_group_bytes_max));
  f("data id", m.data_id, as::name_or_empty(data_id_bytes_max));
  f("blur", m.blur);
  f("app name", m.app_name, as::text{short_text_bytes_max});
  f("content", m.content, as::text{search_text_bytes_max});
  f("tags", m.tags, as::list{ids_max, "tags", as::text{tag_bytes_max}});
  f("types", m.types, as::list{ids_max, "types", as::text{type_bytes_max}});
  f("page", m.page);
}

void fields(auto& f, is<found_item> auto& m) {
  f("item", m.item);
  f("content", m.content, as::binary{content_bytes_max});
}

void fields(auto& f, is<search_reply> auto& m) {
  f("total", m.total);
  f("items", m.items, as::list{page_size_max, "found", as::tuple{2}});
}

void fields(auto& f, is<list> auto& m) {
  f("tenant", m.tenant, as::name_or_empty(tenant_bytes_max));
}

void fields(auto& f, is<list_reply> auto& m) {
  f("items", m.items, as::list{listed_items_max, "item"});
}

void fields(auto& f, is<list_matches> auto& m) {
  f("tenant", m.tenant, as::name_or_empty(tenant_bytes_max));
  // The limits of names do not count wildcards.
  f("group", m.config_group, as::binary{content_bytes_max});
  f("data id", m.data_id, as::binary{content_bytes_max});
}

void fields(auto& f, is<list_ids> auto& m) {
  f("ids", m.ids, as::list{ids_max, "id"});
}

void fields(auto& f, is<get_release> auto& m) {
  f("key", m.key);
  f("release", m.name, as::name_or_empty(release_name_bytes_max));
}

void fields(auto& f, is<release_reply> auto& m) {
  f("release", m.release, as::optional{});
  f("content", m.content, as::binary{content_bytes_max});
}

void fields(auto& f, is<history> auto& m) {
  f("key", m.key);
  f("page", m.page);
}

void fields(auto& f, is<history_reply> auto& m) {
  f("total", m.total);
  f("rows", m.rows, as::list{page_size_max, "row"});
}

void fields(auto& f, is<get_history_row> auto& m) {
  f("id", m.id);
}

void fields(auto& f, is<previous_history_row> auto& m) {
  f("key", m.key);
  f("item id", m.item_id);
}

void fields(auto& f, is<next_history_row> auto& m) {
  f("key", m.key);
  f("row id", m.id);
}

void fields(auto& f, is<history_row_reply> auto& m) {
  f("row", m.row, as::optional{});
  f("content", m.content, as::binary{content_bytes_max});
}

std::string encode(const get& q) {
  return get_type.encode(q);
}

std::string encode(const get_reply& r) {
  return get_reply_type.encode(r);
}

std::string encode(const search& q) {
  return search_type.encode(q);
}

std::string encode(const search_reply& r) {
  return search_reply_type.encode(r);
}

std::string encode(const list& q) {
  return list_type.encode(q);
}

std::string encode(const list_reply& r) {
  return list_reply_type.encode(r);
}

std::string encode(const list_matches& q) {
  return list_matches_type.encode(q);
}

std::string encode(const list_ids& q) {
  return list_ids_type.encode(q);
}

std::string encode(const get_release& q) {
  return get_release_type.encode(q);
}

std::string encode(const release_reply& r) {
  return release_reply_type.encode(r);
}

std::string encode(const history& q) {
  return history_type.encode(q);
}

std::string encode(const history_reply& r) {
  return history_reply_type.encode(r);
}

std::string encode(const get_history_row& q) {
  return get_history_row_type.encode(q);
}

std::string encode(const previous_history_row& q) {
  return previous_history_row_type.encode(q);
}

std::string encode(const next_history_row& q) {
  return next_history_row_type.encode(q);
}

std::string encode(const history_row_reply& r) {
  return history_row_reply_type.encode(r);
}

decoded<question> decode_question(std::string_view bytes) {
  return decode_any<question>(bytes, get_type, search_type, list_type, history_type,
                              get_history_row_type, previous_history_row_type,
                              next_history_row_type, list_ids_type, get_release_type,
                              list_matches_type);
}

decoded<get_reply> decode_get_reply(std::string_view bytes) {
  return get_reply_type.decode(bytes);
}

decoded<search_reply> decode_search_reply(std::string_view bytes) {
  return search_reply_type.decode(bytes);
}

decoded<list_reply> decode_list_reply(std::string_view bytes) {
  return list_reply_type.decode(bytes);
}

decoded<release_reply> decode_release_reply(std::string_view bytes) {
  return release_reply_type.decode(bytes);
}

decoded<history_reply> decode_history_reply(std::string_view bytes) {
  return history_reply_type.decode(bytes);
}

decoded<history_row_reply> decode_history_row_reply(std::string_view bytes) {
  return history_row_reply_type.decode(bytes);
}

}  // namespace troupe::processors::config
