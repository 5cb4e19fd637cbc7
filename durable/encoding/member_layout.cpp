// GCC tells exactly which bytes are padding. With Clang, a member is missed if its class is not an
// aggregate and alignment could explain the gap. In a class with a vtable, so is one whose default
// looks like an address. A transient bit-field or reference turns this check off.
#include "durable/encoding/member_layout.hpp"

#include <algorithm>
#include <cstdint>
#include <cstring>

namespace troupe::durable {

namespace {

/// Each base may have a pointer to a vtable. Any word that could be an address is taken for one.
void add_vtable_pointers(const struct_layout& layout, std::vector<listed_member>& listed) {
  constexpr std::uintptr_t address_min = 65'536;
  for (std::size_t at = 0; at + sizeof(void*) <= layout.size_bytes; at += sizeof(void*)) {
    const bool is_listed = std::ranges::any_of(listed, [&](const listed_member& member) {
      return member.offset < at + sizeof(void*) && at < member.offset + member.size_bytes;
    });
    if (is_listed) continue;
    std::uintptr_t word = 0;
    std::memcpy(&word, static_cast<const char*>(layout.object) + at, sizeof word);
    if (word >= address_min) listed.push_back({at, sizeof word});
  }
}

bool is_padding(const struct_layout& layout, std::size_t from, const listed_member& next) {
  if (from >= next.offset) return true;
  if (!layout.padding_mask.empty()) {
    return layout.padding_mask.find_first_not_of('\0', from) >= next.offset;
  }
  // A struct is moved back if it has the same empty base as the one that contains it.
  if (from == 0) return next.is_struct && next.offset <= layout.alignment;
  // A base or an alignas may need more alignment than the member's type.
  for (std::size_t alignment = 2; alignment <= layout.alignment; alignment *= 2) {
    if ((from + alignment - 1) / alignment * alignment == next.offset) return true;
  }
  return false;
}

}  // namespace

std::optional<std::string> find_unlisted_member(const struct_layout& layout,
                                                std::vector<listed_member> listed) {
  if (layout.has_vtable) add_vtable_pointers(layout, listed);
  listed.push_back({.offset = layout.size_bytes});
  std::ranges::stable_sort(listed, {}, &listed_member::offset);
  std::size_t end = 0;
  std::string place = "at the start";
  for (const auto& member : listed) {
    if (!is_padding(layout, end, member)) return place;
    end = std::max(end, member.offset + member.size_bytes);
    if (!member.name.empty()) place = "after '" + member.name + "'";
  }
  return std::nullopt;
}

}  // namespace troupe::durable
