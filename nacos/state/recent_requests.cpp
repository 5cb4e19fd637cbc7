#include "nacos/state/recent_requests.hpp"

#include <algorithm>
#include <functional>
#include <utility>

#include "processors/fixed_width.hpp"

namespace troupe::processors {

namespace {

constexpr std::string_view count_key = "rn";
constexpr std::string_view slot_prefix = "rs";
constexpr std::string_view answer_prefix = "rq";

std::string slot_key(std::uint64_t slot) {
  std::string out(slot_prefix);
  append_fixed(out, slot);
  return out;
}

std::string id_of(const stamp& request) {
  std::string out;
  append_fixed(out, request.node.value());
  append_fixed(out, request.request_id);
  return out;
}

std::string answer_key(std::string_view id) {
  return std::string(answer_prefix).append(id);
}

std::uint64_t stored_count(const persistence::state_view& view) {
  const auto stored = view.get(count_key);
  return stored && stored->size() == fixed_bytes ? read_fixed(*stored) : 0;
}

void put_request(persistence::state_batch& batch, std::uint64_t count, std::uint64_t slot,
                 std::string_view id, std::string_view answer) {
  batch.put(slot_key(slot), id);
  batch.put(answer_key(id), answer);
  std::string next;
  append_fixed(next, count + 1);
  batch.put(count_key, next);
}

template <class Id>
Id id_from(std::string_view bytes) {
  Id id{};
  bytes.copy(id.data(), id.size());
  return id;
}

}  // namespace

std::optional<std::string> recent_requests::answer(const persistence::state_view& view,
                                                   const stamp& request) const {
  return view.get(answer_key(id_of(request)));
}

void recent_requests::remember(persistence::state_batch& batch, const stamp& request,
                               std::string_view answer) const {
  const auto count = stored_count(batch);
  const auto slot = count % kept_;
  if (const auto displaced = batch.get(slot_key(slot))) batch.erase(answer_key(*displaced));
  put_request(batch, count, slot, id_of(request), answer);
}

std::size_t cached_requests::id_hash::operator()(const request_id& id) const noexcept {
  return std::hash<std::string_view>()({id.data(), id.size()});
}

bool cached_requests::refresh(const persistence::state_view& view) {
  const auto count = stored_count(view);
  if (count_ == count) return true;
  count_.reset();
  slots_.clear();
  view.scan(slot_prefix, {}, [&](std::string_view, std::string_view id) {
    slots_.push_back(id_from<request_id>(id));
    return true;
  });
  ids_.clear();
  ids_.insert(slots_.begin(), slots_.end());
  if (view.read_status().ok() && slots_.size() == std::min(count, kept_)) count_ = count;
  return count_.has_value();
}

std::optional<std::string> cached_requests::answer(const persistence::state_view& view,
                                                   const stamp& request) {
  const auto id = id_of(request);
  if (refresh(view) && !ids_.contains(id_from<request_id>(id))) return std::nullopt;
  return view.get(answer_key(id));
}

void cached_requests::remember(persistence::state_batch& batch, const stamp& request,
                               std::string_view answer) {
  if (!refresh(batch)) return recent_requests(kept_).remember(batch, request, answer);
  // Invalid until the end, in case something throws.
  const auto count = *std::exchange(count_, std::nullopt);
  const auto slot = count % kept_;
  if (slot < slots_.size()) {
    batch.erase(answer_key({slots_[slot].data(), slots_[slot].size()}));
    ids_.erase(slots_[slot]);
  } else {
    slots_.emplace_back();
  }
  const auto id = id_of(request);
  put_request(batch, count, slot, id, answer);
  slots_[slot] = id_from<request_id>(id);
  ids_.insert(slots_[slot]);
  count_ = count + 1;
}

}  // namespace troupe::processors
