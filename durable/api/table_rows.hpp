// table_rows: the untyped part of troupe::table: checks keys, and encodes and decodes rows.
// Independent of how rows are stored.
#pragma once

#include <cstdint>
#include <functional>
#include <string>
#include <string_view>

#include "durable/app_definition.hpp"

namespace troupe::durable {

/// Every `value` points to an object of `type`. Throws handler_failure.
class table_rows {
 public:
  table_rows(context_backend& backend, std::string_view name, const row_type& type);

  /// False if the row does not exist.
  [[nodiscard]] bool get(std::string_view key, void* value) const;
  /// Decodes each row into `value` before it calls `visit`.
  void scan(std::string_view bound, bool is_reverse, void* value,
            const std::function<bool(std::string_view key)>& visit) const;
  [[nodiscard]] std::uint64_t count() const { return backend_->count_rows(name_); }
  void clear() { backend_->clear_rows(name_); }
  void put(std::string_view key, const void* value);
  void erase(std::string_view key);

 private:
  void check_row_key(std::string_view key) const;

  context_backend* backend_;
  std::string name_;
  const row_type* type_;
};

}  // namespace troupe::durable
