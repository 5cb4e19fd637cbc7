#include "durable/workflow/permit_uses.hpp"

#include <string>
#include <string_view>

#include "durable/api/define_actor.hpp"

namespace troupe::durable {

struct permit_use_range {
  std::uint64_t first = 0;
  std::uint64_t next = 0;
  TROUPE_NAMED_FIELDS(permit_use_range, "troupe_permit_uses", "first", first, "next", next)
};

namespace {

/// The key of a use is its number.
constexpr std::string_view permit_uses_table = "uses";
constexpr std::string_view use_range_key = "range";
constexpr std::uint32_t removed_uses_max = 1000;

}  // namespace

permit_uses::permit_uses(context_backend& limit) : limit_(limit) {
  const auto row = limit_.get_row(permit_uses_table, use_range_key);
  if (!row) return;
  const auto range = decode_or_fail<permit_use_range>("the uses of a rate", *row);
  first_ = range.first;
  next_ = range.next;
}

void permit_uses::add(std::int64_t until_ms) {
  limit_.put_row(permit_uses_table, std::to_string(next_++), encode_value(until_ms));
  store_range();
}

std::uint32_t permit_uses::remove_ended() {
  std::uint32_t count = 0;
  for (; count < removed_uses_max && !empty() && first_end_ms() <= limit_.now_ms(); ++count) {
    limit_.erase_row(permit_uses_table, std::to_string(first_++));
  }
  if (count != 0) store_range();
  return count;
}

std::int64_t permit_uses::end_ms(std::uint64_t number) const {
  const auto row = limit_.get_row(permit_uses_table, std::to_string(number));
  return decode_or_fail<std::int64_t>("a use of a rate", row.value_or(""));
}

void permit_uses::store_range() {
  if (empty()) return limit_.erase_row(permit_uses_table, use_range_key);
  limit_.put_row(permit_uses_table, use_range_key, encode_value(permit_use_range{first_, next_}));
}

}  // namespace troupe::durable
