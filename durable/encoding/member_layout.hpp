// member_layout: finds the bytes of a struct that belong neither to a listed member nor to padding.
// Independent of C++ types and of the encoding.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace troupe::durable {

struct listed_member {
  std::size_t offset = 0;
  std::size_t size_bytes = 0;
  bool is_struct = false;
  std::string name{};
};

struct struct_layout {
  const void* object = nullptr;  ///< default-constructed
  std::size_t size_bytes = 0;    ///< 0 for an empty struct
  std::size_t alignment = 1;
  bool has_vtable = false;
  /// 0 for each byte of padding. If it is empty, a gap that alignment can explain is padding.
  std::string padding_mask{};
};

/// Where the first unlisted member is, such as "after 'cents'".
std::optional<std::string> find_unlisted_member(const struct_layout& layout,
                                                std::vector<listed_member> listed);

}  // namespace troupe::durable
