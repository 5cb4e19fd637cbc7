#include "durable/api/table_rows.hpp"

#include "durable/api/define_actor.hpp"

namespace troupe::durable {

table_rows::table_rows(context_backend& backend, std::string_view name, const row_type& type)
    : backend_(&backend), name_(name), type_(&type) {
  require_key("the table's name", name);
}

void table_rows::check_row_key(std::string_view key) const {
  if (key.size() <= row_key_bytes_max) return;
  throw handler_failure(error_code::invalid_argument,
                        "a key of table " + name_ + " has " + std::to_string(key.size()) +
                            " bytes; the limit is " + std::to_string(row_key_bytes_max));
}

bool table_rows::get(std::string_view key, void* value) const {
  check_row_key(key);
  backend_->check_table(name_, *type_, false);
  const auto bytes = backend_->get_row(name_, key);
  if (bytes) decode_or_fail("the stored row", type_->info, *bytes, value);
  return bytes.has_value();
}

void table_rows::scan(std::string_view bound, bool is_reverse, void* value,
                      const std::function<bool(std::string_view key)>& visit) const {
  backend_->check_table(name_, *type_, false);
  const row_visitor decode = [&](std::string_view key, std::string_view bytes) {
    decode_or_fail("the stored row", type_->info, bytes, value);
    return visit(key);
  };
  is_reverse ? backend_->scan_rows_reverse(name_, bound, decode)
             : backend_->scan_rows(name_, bound, decode);
}

void table_rows::put(std::string_view key, const void* value) {
  check_row_key(key);
  backend_->check_table(name_, *type_, true);
  backend_->put_row(name_, key, encode_or_fail("the row", type_->info, value));
}

void table_rows::erase(std::string_view key) {
  check_row_key(key);
  backend_->erase_row(name_, key);
}

}  // namespace troupe::durable
