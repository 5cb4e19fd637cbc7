#include "apps/ctl/import/marks.hpp"

#include <algorithm>
#include <span>
#include <vector>

#include "codec/checksum.hpp"

namespace troupe::apps::importing {
namespace {

constexpr const char* marks_route = "/admin/v1/import/marks";
constexpr std::size_t marks_per_request = 300;

bool has_mark(const item& which) {
  return which.what >= kind::service;
}

// The cluster stores these two checksums: do not change.
std::uint64_t mark_key(const item& which) {
  const auto sum = codec::checksum64(name_of(which.what), nlohmann::json(which.name).dump());
  return (sum << 1U) | (which.what >= kind::user ? 1U : 0U);  // odd for an account
}

std::uint64_t mark_value(const record* r) {
  return r == nullptr ? 0 : codec::checksum64(nlohmann::json(r->compared).dump()) | 1U;
}

void append_listed(std::string& list, std::uint64_t number) {
  list.append(list.empty() ? "" : ",").append(std::to_string(number));
}

}  // namespace

void import_marks::load(const inventory& of) {
  std::vector<std::uint64_t> keys;
  for (const auto& [which, r] : of.items) {
    if (has_mark(which) && !marks_.contains(mark_key(which))) keys.push_back(mark_key(which));
  }
  for (std::span rest(keys); !rest.empty();) {
    const auto batch = rest.first(std::min(rest.size(), marks_per_request));
    rest = rest.subspan(batch.size());
    std::string list;
    for (const auto key : batch) append_listed(list, key);
    const auto found = troupe_.find(marks_route, {{"items", list}});  // null from release 0.6.0
    for (std::size_t i = 0; i < batch.size(); ++i) {
      marks_[batch[i]] = found.is_null() ? 0 : found.at("values").at(i).get<std::uint64_t>();
    }
  }
}

bool import_marks::is_changed_in_troupe(const difference& d, const record* found) const {
  if (!has_mark(d.which)) return false;
  // A cluster disappears with its last instance.
  if (d.which.what == kind::cluster && found == nullptr) return false;
  const auto mark = marks_.at(mark_key(d.which));
  if (mark == 0 && d.found == comparison_result::different && found->is_default) return false;
  return mark != mark_value(found);
}

void import_marks::set(const item& which, const record* imported) {
  if (!has_mark(which)) return;
  const auto key = mark_key(which);
  if (auto& mark = marks_[key]; mark != mark_value(imported)) {
    unstored_[key] = mark = mark_value(imported);
  }
}

std::string import_marks::store() {
  while (!unstored_.empty()) {
    std::string list;
    auto end = unstored_.begin();
    for (std::size_t n = 0; n < marks_per_request && end != unstored_.end(); ++n, ++end) {
      append_listed(list, end->first);
      append_listed(list, end->second);
    }
    try {
      troupe_.write("POST", marks_route, {{"marks", list}});
    } catch (const refused& why) {
      return why.what();
    }
    unstored_.erase(unstored_.begin(), end);
  }
  return {};
}

}  // namespace troupe::apps::importing
