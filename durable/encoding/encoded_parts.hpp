// encoded_parts: splits an encoded struct, map or list into its parts, and joins them. Independent
// of schemas. Splitting throws bad_value, and the names point into the input.
#pragma once

#include <map>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "durable/encoding/value_reader.hpp"
#include "durable/encoding/value_writer.hpp"

namespace troupe::durable {

using encoded_members = std::map<std::string_view, std::string>;
using encoded_elements = std::vector<std::string>;

inline encoded_members split_members(std::string_view bytes) {
  value_reader in(bytes);
  encoded_members all;
  for (auto left = in.map({}); left > 0; --left) {
    const auto name = in.text({});
    all[name] = in.skip({});
  }
  return all;
}

inline encoded_elements split_elements(std::string_view bytes) {
  value_reader in(bytes);
  encoded_elements all(in.array({}));
  for (auto& one : all) one = in.skip({});
  return all;
}

inline std::string join_members(const encoded_members& all, bool is_partial = false) {
  value_writer head;
  is_partial ? head.partial_struct(all.size()) : head.map(all.size());
  auto bytes = std::move(head).take();
  for (const auto& [name, value] : all) {
    value_writer key;
    key.text(name);
    bytes.append(std::move(key).take()).append(value);
  }
  return bytes;
}

inline std::string join_elements(const encoded_elements& all) {
  value_writer head;
  head.array(all.size());
  auto bytes = std::move(head).take();
  for (const auto& one : all) bytes += one;
  return bytes;
}

inline bool is_nil(std::string_view bytes) {
  return value_reader(bytes).take_nil();
}

}  // namespace troupe::durable
