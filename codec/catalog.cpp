#include "codec/catalog.hpp"

#include "codec/fields.hpp"
#include "codec/kind_layout_fields.hpp"
#include "codec/limits.hpp"
#include "codec/quota_fields.hpp"

namespace troupe::codec {

void fields(auto& f, is<catalog_request> auto& m) {
  f.tuple("request", 4);
  f("action", m.action, as::at_most{static_cast<std::uint64_t>(catalog_action::set_quota)});
  f("name", m.name, as::binary{request_group_bytes_max});
  f("after", m.after, as::binary{request_group_bytes_max});
  f("limit", m.limit);
  if (m.action == catalog_action::place) f("layout", m.layout, as::tuple{3});
  if (m.action == catalog_action::create_new) f("key", m.key, as::binary{creation_key_bytes_max});
  if (m.action == catalog_action::set_quota) f("quota", m.limits, as::tuple{2});
}

void fields(auto& f, is<catalog_page> auto& m) {
  f.tuple("page", 2);
  f("groups", m.groups, as::list{catalog_page_max, "group", as::name{request_group_bytes_max}});
  f("has_more", m.has_more);
}

std::string encode_catalog_request(const catalog_request& request) {
  field_writer w;
  fields(w, request);
  return std::move(w).take();
}

raft::expected<catalog_request, decode_error> decode_catalog_request(std::string_view bytes) {
  field_reader r(bytes);
  return r.finish(r.read<catalog_request>());
}

std::string encode_catalog_page(const catalog_page& page) {
  field_writer w;
  fields(w, page);
  return std::move(w).take();
}

raft::expected<catalog_page, decode_error> decode_catalog_page(std::string_view bytes) {
  field_reader r(bytes);
  return r.finish(r.read<catalog_page>());
}

}  // namespace troupe::codec
