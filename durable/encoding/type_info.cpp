#include "durable/encoding/type_info.hpp"

#include <algorithm>

#include "durable/encoding/value_codec.hpp"

namespace troupe::durable {

void field_collector::add_one(std::string_view name, type_getter type, const void* member,
                              bool is_retired) {
  const auto offset =
      reinterpret_cast<std::uintptr_t>(member) - reinterpret_cast<std::uintptr_t>(prototype_);
  if (offset >= size_bytes_) {
    throw std::invalid_argument("field '" + std::string(name) +
                                "' is not a non-static member of its struct");
  }
  fields_.push_back({std::string(name), type, offset, is_retired, encode_value(type(), member)});
}

type_info field_collector::finish(std::string_view name, void (*reset)(void*)) && {
  std::sort(fields_.begin(), fields_.end(),
            [](const field_info& a, const field_info& b) { return a.name < b.name; });
  return {.kind = type_kind::structure, .reset = reset, .name = name, .fields = std::move(fields_)};
}

}  // namespace troupe::durable
