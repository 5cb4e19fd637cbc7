#include "nacos/grpc/requests/fuzzy_watchers.hpp"

#include <algorithm>

#include "nacos/naming/json_text.hpp"

namespace troupe::grpc {

namespace {

std::uint64_t digest_of(std::string_view name) {
  return std::hash<std::string_view>{}(name);
}

bool knows(const std::vector<std::uint64_t>& sent, std::string_view name) {
  return std::binary_search(sent.begin(), sent.end(), digest_of(name));
}

void learn(std::vector<std::uint64_t>& sent, std::string_view name, bool is_there) {
  const auto digest = digest_of(name);
  const auto at = std::lower_bound(sent.begin(), sent.end(), digest);
  const bool is_known = at != sent.end() && *at == digest;
  if (is_there && !is_known) sent.insert(at, digest);
  if (!is_there && is_known) sent.erase(at);
}

}  // namespace

// ---- watches ------------------------------------------------------------------------------------

fuzzy_watchers::outcome fuzzy_watchers::watch(const session_ptr& who, const std::string& pattern,
                                              bool is_first,
                                              const std::vector<std::string>& known) {
  auto read = fuzzy_pattern::read(pattern);
  if (!read) return outcome::unreadable;
  const watch_key key{who.get(), pattern};
  {
    const std::lock_guard lock(mutex_);
    auto at = watches_.find(key);
    if (at == watches_.end()) {
      const bool is_full =
          !patterns_.contains(pattern) && patterns_.size() >= options_.patterns_max;
      if (is_full || watches_.size() >= options_.watches_max) return outcome::too_many_patterns;
      at = watches_.emplace(key, std::make_shared<watch_of>(who, pattern, *read)).first;
      ++patterns_[pattern];
      size_ = watches_.size();
    }
    auto& w = *at->second;
    w.sent.clear();
    for (const auto& name : known) learn(w.sent, name, true);
    w.pending.clear();
    w.is_listing = true;
  }
  // From here on, every addition or removal finds the watch.
  std::vector<std::string> there;
  bool is_all = true;
  of_.each(read->namespace_id(), [&](const resource_name& n) {
    if (!read->matches(n)) return true;
    is_all = there.size() < options_.names_max;
    if (is_all) there.push_back(of_.text(n));
    return is_all;
  });
  std::sort(there.begin(), there.end());
  const std::lock_guard lock(mutex_);
  const auto at = watches_.find(key);
  if (at == watches_.end()) return outcome::watching;
  auto& w = *at->second;
  for (const auto& name : there) note(w, name, true);
  for (const auto& name : known) {
    if (!std::binary_search(there.begin(), there.end(), name)) note(w, name, false);
  }
  w.is_listing = false;
  w.is_first = w.is_first || is_first;
  const auto added = std::count_if(w.pending.begin(), w.pending.end(),
                                   [](const auto& each) { return each.second; });
  w.batches = (static_cast<std::size_t>(added) + of_.batch_size - 1) / of_.batch_size;
  w.batch = 0;
  return is_all ? outcome::watching : outcome::too_many_names;
}

void fuzzy_watchers::ignore(const session_ptr& who, const std::string& pattern) {
  const std::lock_guard lock(mutex_);
  if (watches_.erase({who.get(), pattern}) == 0) return;
  const auto of = patterns_.find(pattern);
  if (--of->second == 0) patterns_.erase(of);
  size_ = watches_.size();
}

void fuzzy_watchers::forget(const session_ptr& who) {
  std::vector<std::string> mine;
  {
    const std::lock_guard lock(mutex_);
    for (auto at = watches_.lower_bound({who.get(), {}});
         at != watches_.end() && at->first.first == who.get(); ++at) {
      mine.push_back(at->first.second);
    }
  }
  for (const auto& pattern : mine) ignore(who, pattern);
}

bool fuzzy_watchers::acknowledged(const session_ptr& who, std::uint64_t request) {
  const std::lock_guard lock(mutex_);
  for (auto at = watches_.lower_bound({who.get(), {}});
       at != watches_.end() && at->first.first == who.get(); ++at) {
    auto& unanswered = at->second->unanswered;
    if (!unanswered || unanswered->request != request) continue;
    unanswered.reset();
    return true;
  }
  return false;
}

// ---- changes ------------------------------------------------------------------------------------

bool fuzzy_watchers::changed(const resource_name& n) {
  if (size_ == 0) return false;
  const std::lock_guard lock(mutex_);
  changed_.emplace(names{std::string(n.namespace_id), std::string(n.group), std::string(n.name)},
                   true);
  return true;
}

/// A change that was reverted before it was pushed is dropped.
void fuzzy_watchers::note(watch_of& w, const std::string& name, bool is_there) const {
  if (knows(w.sent, name) == is_there) {
    w.pending.erase(name);
  } else if (!is_there || w.sent.size() + w.pending.size() < options_.names_max) {
    w.pending[name] = is_there;
  }
}

bool fuzzy_watchers::has_work(std::uint64_t time_ms) const {
  if (size_ == 0) return false;
  const std::lock_guard lock(mutex_);
  return !changed_.empty() || std::any_of(watches_.begin(), watches_.end(), [&](const auto& each) {
    const auto& w = *each.second;
    if (w.unanswered) return time_ms - w.pushed_ms >= options_.repeated_ms;
    return w.is_first || !w.pending.empty();
  });
}

void fuzzy_watchers::work(std::uint64_t time_ms) {
  std::map<names, bool> changes;
  {
    const std::lock_guard lock(mutex_);
    changes.swap(changed_);
  }
  for (auto& [name, is_there] : changes) is_there = of_.exists(name.view());
  std::vector<std::pair<session_ptr, push>> out;
  {
    const std::lock_guard lock(mutex_);
    for (auto& [key, w] : watches_) {
      for (const auto& [name, is_there] : changes) {
        if (w->pattern.matches(name.view())) note(*w, of_.text(name.view()), is_there);
      }
      if (w->unanswered) {
        if (time_ms - w->pushed_ms < options_.repeated_ms) continue;
      } else {
        w->unanswered = next_push(*w);
      }
      if (!w->unanswered) continue;
      w->pushed_ms = time_ms;
      if (!w->who->may_read(of_.resource(w->pattern.namespace_id()))) continue;
      out.emplace_back(w->who, *w->unanswered);
    }
  }
  for (const auto& [who, p] : out) who->push(p.type, of_.module, p.request, p.members);
}

std::optional<fuzzy_watchers::push> fuzzy_watchers::next_push(watch_of& w) const {
  if (w.is_listing) return std::nullopt;
  if (w.batch < w.batches) return several(w);
  const bool was_first = std::exchange(w.is_first, false);
  if (was_first) {
    w.batches = w.batch = 0;
    return several(w);
  }
  if (w.pending.empty()) return std::nullopt;
  const auto [name, is_there] = *w.pending.begin();
  w.pending.erase(w.pending.begin());
  learn(w.sent, name, is_there);
  return one(w, name, is_there);
}

/// The next batch of initial names, or the end marker if none is left.
fuzzy_watchers::push fuzzy_watchers::several(watch_of& w) const {
  const bool is_mark = w.batch == w.batches;
  std::string all;
  std::size_t count = 0;
  for (auto at = w.pending.begin(); !is_mark && at != w.pending.end() && count < of_.batch_size;) {
    // Clients ignore removals in a batch.
    if (!at->second) {
      ++at;
      continue;
    }
    json_members each;
    each.text(of_.key, at->first).text("changedType", of_.added);
    all.append(all.empty() ? "[{" : ",{").append(each.str().substr(1)).append("}");
    learn(w.sent, at->first, true);
    at = w.pending.erase(at);
    ++count;
  }
  if (!is_mark) ++w.batch;
  push p{w.who->next_request(), of_.sync_type, {}};
  p.members.text("groupKeyPattern", w.text)
      .text("syncType", is_mark      ? "FINISH_FUZZY_WATCH_INIT_NOTIFY"
                        : w.is_first ? "FUZZY_WATCH_INIT_NOTIFY"
                                     : "FUZZY_WATCH_DIFF_SYNC_NOTIFY")
      .json("contexts", all.empty() ? "[]" : all + ']')
      .number("totalBatch", w.batches)
      .number("currentBatch", w.batch);
  return p;
}

fuzzy_watchers::push fuzzy_watchers::one(watch_of& w, const std::string& name,
                                         bool is_there) const {
  push p{w.who->next_request(), of_.change_type, {}};
  p.members.text(of_.key, name)
      .text(of_.change_member, is_there ? of_.added : of_.removed)
      .text("syncType", "FUZZY_WATCH_RESOURCE_CHANGED");
  return p;
}

}  // namespace troupe::grpc
