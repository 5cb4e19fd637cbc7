#include "raft/bundle.hpp"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "raft/invariant.hpp"

namespace troupe::raft {

namespace {

constexpr auto size_bytes = command_reader::size_bytes;
static_assert(bundle_bytes_max <= 1U << (8 * size_bytes), "a command's size must fit its field");

}  // namespace

std::size_t count_for_entry(std::span<const bytes> commands, std::uint64_t bytes_max) {
  bytes_max = std::min(bytes_max, bundle_bytes_max);
  std::size_t count = 0;
  for (std::uint64_t total = 0; count < commands.size(); ++count) {
    total += size_bytes + commands[count].size() + entry_overhead_bytes;
    if (total > bytes_max) break;
  }
  return std::max<std::size_t>(count, 1);
}

bytes data_for_entry(std::span<const bytes> commands) {
  if (commands.size() == 1) return commands.front();
  std::size_t total = 0;
  for (const auto& c : commands) total += size_bytes + c.size();
  std::string data;
  data.reserve(total);
  for (const auto& c : commands) {
    data.push_back(static_cast<char>(c.size() >> 8U));
    data.push_back(static_cast<char>(c.size()));
    data += c.view();
  }
  return bytes(std::move(data));
}

bool has_valid_count(const entry& e) {
  if (e.count <= 1) return e.count == 1;
  if (e.last() < e.index) return false;
  if (e.type == entry_type::leap) return e.data.empty() && e.last().value() < adopted_number_limit;
  if (!is_command(e.type) || e.count > bundle_bytes_max || e.size_bytes() > bundle_bytes_max) {
    return false;
  }
  command_reader commands(e);
  const auto& rest = commands.rest_;
  for (std::uint64_t i = 0; i < e.count; ++i) {
    if (rest.size() < size_bytes || rest.size() - size_bytes < commands.next_size()) return false;
    commands.next();
  }
  return rest.empty();
}

entry_ptr part_of(const entry_ptr& e, log_index first, log_index last) {
  first = std::max(first, e->index);
  last = std::min(last, e->last());
  RAFT_CHECK(first <= last, "a part of an entry covers at least one index");
  if (first == e->index && last == e->last()) return e;

  auto part = std::make_shared<entry>();
  part->term = e->term;
  part->index = first;
  part->type = e->type;
  part->count = distance(first, last) + 1;
  if (e->type == entry_type::leap) return part;

  command_reader commands(*e);
  for (auto i = e->index; i < first; i = next(i)) commands.next();
  auto data = commands.next();
  if (first < last) {  // otherwise the part is an ordinary entry
    const auto* const begin = data.data() - size_bytes;
    if (last == e->last()) {
      data = e->data.view();  // only its end matters
    } else {
      for (auto i = first; i < last; i = next(i)) data = commands.next();
    }
    data = {begin, data.data() + data.size()};
  }
  part->data = e->data.part(data);
  return part;
}

}  // namespace troupe::raft
