// memory_state: see the header.
#include "persistence/memory_state.hpp"

#include <algorithm>
#include <functional>
#include <iterator>
#include <utility>

#include "persistence/status.hpp"

namespace troupe::persistence {
namespace {

/// Where a scan begins: a `from` before the prefix starts at the prefix, one behind it finds
/// nothing.
std::string_view start_of(std::string_view prefix, std::string_view from) {
  return std::max(prefix, from);
}

using key_pairs = std::vector<std::pair<std::string, std::string>>;

/// Where a reverse scan begins.
template <class Map>
auto last_before(const Map& keys, std::string_view prefix, std::string_view before) {
  std::string end(prefix);
  while (!end.empty() && end.back() == '\xff') end.pop_back();
  if (!end.empty()) end.back() = static_cast<char>(static_cast<unsigned char>(end.back()) + 1);
  if (end.empty() || (!before.empty() && before < end)) end = before;
  return std::make_reverse_iterator(end.empty() ? keys.end() : keys.lower_bound(end));
}

/// The first keys of two ranges that are sorted by `comes_before`. The changes cover the keys.
template <class Keys, class Changes, class Order>
key_pairs merge_changes(Keys below, Keys below_end, Changes above, Changes above_end,
                        Order comes_before, std::string_view prefix, std::size_t count_max) {
  key_pairs found;
  while (found.size() < count_max) {
    const bool is_below = below != below_end && below->first.starts_with(prefix);
    const bool is_above = above != above_end && above->first.starts_with(prefix);
    if (!is_below && !is_above) {
      break;
    }
    if (!is_above || (is_below && comes_before(below->first, above->first))) {
      found.emplace_back(*below++);
      continue;
    }
    if (is_below && below->first == above->first) {
      ++below;
    }
    if (above->second) {
      found.emplace_back(above->first, *above->second);
    }
    ++above;
  }
  return found;
}

/// Visits copies, in the same growing portions as stored_write does, so that the visitor sees as
/// much of its own writes. `next` gets the last key visited, or null, and the portion's size.
template <class Next>
void visit_portions(const Next& next, const key_visitor& visit) {
  constexpr std::size_t pairs_max = 256;
  key_pairs found;
  for (std::size_t portion = 8;; portion = std::min(portion * 4, pairs_max)) {
    found = next(found.empty() ? nullptr : &found.back().first, portion);
    for (const auto& [key, value] : found) {
      if (!visit(key, value)) {
        return;
      }
    }
    if (found.size() < portion) {
      return;
    }
  }
}

}  // namespace

void scan_keys(const memory_keys& keys, std::string_view prefix, std::string_view from,
               const key_visitor& visit) {
  for (auto at = keys.lower_bound(start_of(prefix, from));
       at != keys.end() && at->first.starts_with(prefix); ++at) {
    if (!visit(at->first, at->second)) {
      return;
    }
  }
}

// ---- committed ---------------------------------------------------------------------------------

class memory_view final : public state_view {
 public:
  explicit memory_view(std::shared_ptr<const memory_space::version> seen) : seen_(std::move(seen)) {
    seen_->views.fetch_add(1, std::memory_order_relaxed);
  }
  ~memory_view() override { seen_->views.fetch_sub(1, std::memory_order_release); }

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    const auto found = seen_->keys.find(key);
    return found == seen_->keys.end() ? std::nullopt : std::optional(found->second);
  }
  void scan(std::string_view prefix, std::string_view from,
            const key_visitor& visit) const override {
    scan_keys(seen_->keys, prefix, from, visit);
  }
  void scan_reverse(std::string_view prefix, std::string_view before,
                    const key_visitor& visit) const override {
    auto at = last_before(seen_->keys, prefix, before);
    while (at != seen_->keys.rend() && at->first.starts_with(prefix) &&
           visit(at->first, at->second)) {
      ++at;
    }
  }

 private:
  std::shared_ptr<const memory_space::version> seen_;
};

std::unique_ptr<state_view> memory_space::view() const {
  return std::make_unique<memory_view>(now_);
}

void memory_space::apply(memory_changes changes) {
  if (changes.empty()) {
    return;
  }
  if (now_->views.load(std::memory_order_acquire) > 0) {
    auto next = std::make_shared<version>();
    next->keys = now_->keys;
    now_ = std::move(next);
  }
  for (auto& [key, value] : changes) {
    if (value) {
      now_->keys.insert_or_assign(key, *std::move(value));
    } else {
      now_->keys.erase(key);
    }
  }
}

// ---- a batch of one space ----------------------------------------------------------------------

std::optional<std::string> memory_batch::get(std::string_view key) const {
  if (const auto changed = changes_.find(key); changed != changes_.end()) {
    return changed->second;
  }
  const auto& keys = committed_->keys();
  const auto found = keys.find(key);
  return found == keys.end() ? std::nullopt : std::optional(found->second);
}

void memory_batch::scan(std::string_view prefix, std::string_view from,
                        const key_visitor& visit) const {
  const auto& keys = committed_->keys();
  const auto next = [&](const std::string* last, std::size_t count_max) {
    const auto start = last != nullptr ? *last + '\0' : std::string(start_of(prefix, from));
    return merge_changes(keys.lower_bound(start), keys.end(), changes_.lower_bound(start),
                         changes_.end(), std::less<>(), prefix, count_max);
  };
  visit_portions(next, visit);
}

void memory_batch::scan_reverse(std::string_view prefix, std::string_view before,
                                const key_visitor& visit) const {
  const auto& keys = committed_->keys();
  const auto next = [&](const std::string* last, std::size_t count_max) {
    if (last != nullptr && last->empty()) return key_pairs();
    const std::string_view end = last != nullptr ? *last : before;
    return merge_changes(last_before(keys, prefix, end), keys.rend(),
                         last_before(changes_, prefix, end), changes_.rend(), std::greater<>(),
                         prefix, count_max);
  };
  visit_portions(next, visit);
}

void memory_batch::remember(std::string_view key, memory_changes::const_iterator at) {
  if (!is_marked_) {
    return;
  }
  auto& last = since_mark_.emplace_back();
  last.key = key;
  if (at != changes_.end()) {
    last.before = at->second;
  }
}

void memory_batch::put(std::string_view key, std::string_view value) {
  const auto at = changes_.find(key);
  remember(key, at);
  if (at == changes_.end()) {
    changes_.emplace(key, value);
  } else {
    at->second = value;
  }
}

void memory_batch::erase(std::string_view key) {
  const auto at = changes_.find(key);
  const bool is_committed = committed_->keys().contains(key);
  if (at == changes_.end() && !is_committed) {
    return;
  }
  remember(key, at);
  if (!is_committed) {
    changes_.erase(at);  // or scans would stumble over all that came and went within the batch
  } else if (at == changes_.end()) {
    changes_.emplace(key, std::nullopt);
  } else {
    at->second.reset();
  }
}

void memory_batch::set_savepoint() {
  is_marked_ = true;
  since_mark_.clear();
}

void memory_batch::rollback() {
  if (!is_marked_) {
    changes_.clear();
    return;
  }
  for (auto last = since_mark_.rbegin(); last != since_mark_.rend(); ++last) {
    if (last->before) {
      changes_.insert_or_assign(std::move(last->key), *std::move(last->before));
    } else {
      changes_.erase(last->key);
    }
  }
  since_mark_.clear();
}

memory_changes memory_batch::take_changes() {
  is_marked_ = false;
  since_mark_.clear();
  return std::exchange(changes_, {});
}

// ---- a batch of the group ----------------------------------------------------------------------

class memory_write final : public state_write {
 public:
  explicit memory_write(memory_state& target)
      : target_(&target), data_(target.data_), own_(target.own_) {}

  [[nodiscard]] std::optional<std::string> get(std::string_view key) const override {
    return data_.get(key);
  }
  void scan(std::string_view prefix, std::string_view from,
            const key_visitor& visit) const override {
    data_.scan(prefix, from, visit);
  }
  void scan_reverse(std::string_view prefix, std::string_view before,
                    const key_visitor& visit) const override {
    data_.scan_reverse(prefix, before, visit);
  }
  void put(std::string_view key, std::string_view value) override { data_.put(key, value); }
  void erase(std::string_view key) override { data_.erase(key); }
  state_batch& own() override { return own_; }

  void set_savepoint() override {
    data_.set_savepoint();
    own_.set_savepoint();
  }
  void rollback() override {
    data_.rollback();
    own_.rollback();
  }
  void fail(const status& why) override { failed_ = why; }
  [[nodiscard]] status read_status() const override { return failed_; }
  status commit(const applied_change& at) override;

 private:
  memory_state* target_;
  memory_batch data_;
  memory_batch own_;
  status failed_;
};

std::unique_ptr<state_write> memory_state::begin() {
  return std::make_unique<memory_write>(*this);
}

status memory_write::commit(const applied_change& at) {
  if (!failed_.ok()) {
    return failed_;
  }
  if (target_->fenced_) {
    return {status_code::fenced, "the group has been reopened by a newer writer"};
  }
  auto& point = target_->point_;
  if (at.index <= point.index || at.term < point.term) {
    return {status_code::corrupt, "applied index " + to_string(at.index) + " of term " +
                                      to_string(at.term) + " is not above " +
                                      to_string(point.index) + " of term " + to_string(point.term)};
  }
  if (target_->stalls_ > 0) {
    --target_->stalls_;
    return {status_code::stalled, "writes to the state store are stalled"};
  }
  target_->data_.apply(data_.take_changes());
  target_->own_.apply(own_.take_changes());
  point.index = at.index;
  point.term = at.term;
  if (at.peers) {
    point.peers = *at.peers;
  }
  return {};
}

}  // namespace troupe::persistence
