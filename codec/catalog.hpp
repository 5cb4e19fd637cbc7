// catalog: the requests that create, remove, list, place and limit the groups of kinds, as a native
// client sends them. Independent of how they are carried out. See
// docs/specification/wire-format.md.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "codec/decode_error.hpp"
#include "codec/kind_layout.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"
#include "troupe/quota.hpp"

namespace troupe::codec {

/// The requests are addressed to this name, which no group can have. Any node serves them.
inline constexpr std::string_view catalog_name = "cluster:groups";

inline constexpr std::uint32_t catalog_page_max = 10'000;
inline constexpr std::size_t creation_key_bytes_max = 256;

/// The values are on the wire: never renumber them.
enum class catalog_action : std::uint8_t {
  create,
  remove,
  list,
  find,
  place,
  create_new,
  set_quota
};

constexpr bool is_creation(catalog_action action) {
  return action == catalog_action::create || action == catalog_action::create_new;
}

constexpr bool is_change(catalog_action action) {
  return action != catalog_action::list && action != catalog_action::find;
}

struct catalog_request {
  catalog_action action = catalog_action::list;
  std::string name{};   ///< of the group, or of the kind to list, place or limit
  std::string after{};  ///< only to list
  std::uint32_t limit = 0;
  kind_layout layout{};      ///< only to place
  bool is_restored = false;  ///< only to create; see placement::create_group. Never sent.
  std::string key{};         ///< only for create_new: the idempotency key, if there is one
  quota limits{};            ///< only for set_quota
  friend bool operator==(const catalog_request&, const catalog_request&) = default;
};

/// The index of the response to a creation, if that request has created the group.
inline constexpr raft::log_index index_if_created{1};

/// The response to `list`. That to a creation and `find` is the group's exact name, and that to
/// the others is empty.
struct catalog_page {
  std::vector<std::string> groups{};
  bool has_more = false;
};

std::string encode_catalog_request(const catalog_request& request);
raft::expected<catalog_request, decode_error> decode_catalog_request(std::string_view bytes);
std::string encode_catalog_page(const catalog_page& page);
raft::expected<catalog_page, decode_error> decode_catalog_page(std::string_view bytes);

}  // namespace troupe::codec
