#include "nacos/grpc/requests/config_watchers.hpp"

#include <utility>

#include "nacos/operations/resources.hpp"

namespace troupe::grpc {

namespace {

/// Some clients send this digest for a configuration that they do not have.
constexpr std::string_view digest_of_nothing = "d41d8cd98f00b204e9800998ecf8427e";

std::string_view believed(const http::config_belief& b) {
  return b.md5 == digest_of_nothing ? std::string_view() : b.md5;
}

}  // namespace

std::string tenant_as_sent(std::string_view key, http::tenant_form form) {
  switch (form) {
    case http::tenant_form::absent:
      return {};
    case http::tenant_form::text_public:
      return "public";
    case http::tenant_form::text_null:
      return "null";
    case http::tenant_form::own:
      break;
  }
  return std::string(http::config_names(key).tenant);
}

std::optional<std::vector<std::size_t>> config_watchers::listen(
    const session_ptr& who, const std::vector<http::config_belief>& beliefs,
    const processors::config::config_reader& as) {
  {
    const std::lock_guard lock(mutex_);
    if (size_ + beliefs.size() > options_.watches_max) return std::nullopt;
    auto& mine = clients_[who.get()];
    for (const auto& b : beliefs) {
      if (mine.watches.emplace(b.key, b.form).second) ++size_;
      watches_[b.key][{who, b.form}].reminders = 0;
    }
  }
  // A change that this comparison misses will find the watches registered above.
  std::vector<std::size_t> differing;
  for (std::size_t i = 0; i < beliefs.size(); ++i) {
    if (table_->md5(beliefs[i].key, as) != believed(beliefs[i])) differing.push_back(i);
  }
  return differing;
}

void config_watchers::drop(const session_ptr& who, client& of, const watched& what) {
  const auto on_key = watches_.find(what.first);
  const auto found = on_key->second.find({who, what.second});
  of.awaited.erase(found->second.awaits);
  on_key->second.erase(found);
  if (on_key->second.empty()) watches_.erase(on_key);
  --size_;
}

void config_watchers::ignore(const session_ptr& who,
                             const std::vector<http::config_belief>& beliefs) {
  const std::lock_guard lock(mutex_);
  const auto of = clients_.find(who.get());
  if (of == clients_.end()) return;
  for (const auto& b : beliefs) {
    const auto found = of->second.watches.find({b.key, b.form});
    if (found == of->second.watches.end()) continue;
    drop(who, of->second, *found);
    of->second.watches.erase(found);
  }
  if (of->second.watches.empty()) clients_.erase(of);
}

void config_watchers::forget(const session_ptr& who) {
  const std::lock_guard lock(mutex_);
  const auto of = clients_.find(who.get());
  if (of == clients_.end()) return;
  for (const auto& what : of->second.watches) drop(who, of->second, what);
  clients_.erase(of);
}

bool config_watchers::acknowledged(const session_ptr& who, std::uint64_t request,
                                   std::uint64_t time_ms) {
  const std::lock_guard lock(mutex_);
  const auto of = clients_.find(who.get());
  if (of == clients_.end()) return false;
  const auto found = of->second.awaited.find(request);
  if (found == of->second.awaited.end()) return false;
  auto& w = watches_[found->second.first][{who, found->second.second}];
  // The client may have compared before the change, with its acknowledgement arriving later.
  if (w.behind) behind_.emplace_back(who, found->second);
  w = {.reminders = w.reminders, .reminder_ms = time_ms + options_.pause_ms};
  if (w.reminders > 0) reminders_.emplace(w.reminder_ms, std::pair(who, found->second));
  of->second.awaited.erase(found);
  return true;
}

std::size_t config_watchers::size() const {
  const std::lock_guard lock(mutex_);
  return size_;
}

std::vector<std::string> config_watchers::listeners(const std::string& key) const {
  std::set<std::string> addresses;
  const std::lock_guard lock(mutex_);
  const auto on_key = watches_.find(key);
  if (on_key == watches_.end()) return {};
  for (const auto& [who, w] : on_key->second) addresses.insert(who.first->info().ip);
  return {addresses.begin(), addresses.end()};
}

std::vector<std::string> config_watchers::listened_by(std::string_view ip) const {
  std::set<std::string> keys;
  const std::lock_guard lock(mutex_);
  for (const auto& [who, c] : clients_) {
    if (who->info().ip != ip) continue;
    for (const auto& [key, form] : c.watches) keys.insert(key);
  }
  return {keys.begin(), keys.end()};
}

// ---- changes ------------------------------------------------------------------------------------

void config_watchers::changed(const http::config_table::changed_keys& keys) {
  const std::lock_guard lock(changes_mutex_);
  changes_.insert(changes_.end(), keys.begin(), keys.end());
  noted_ = true;
}

bool config_watchers::has_work(std::uint64_t time_ms) const {
  if (noted_) return true;
  const std::lock_guard lock(mutex_);
  const auto is_due = [&](const auto& all) {
    return !all.empty() && all.begin()->first <= time_ms;
  };
  return !behind_.empty() || is_due(repeats_) || is_due(reminders_);
}

void config_watchers::work(std::uint64_t time_ms) {
  http::config_table::changed_keys keys;
  {
    const std::lock_guard lock(changes_mutex_);
    keys.swap(changes_);
    noted_ = false;
  }
  std::vector<notification> out;
  {
    const std::lock_guard lock(mutex_);
    for (const auto& [late, what] : std::exchange(behind_, {})) {
      const auto who = late.lock();
      if (auto* w = find(who, what)) notify(who, *w, what, time_ms, out);
    }
    for (const auto& key : keys) notify(key, time_ms, out);
    repeat(time_ms, out);
    remind(time_ms, out);
  }
  for (const auto& n : out) {
    const auto names = http::config_names(n.what.first);
    const auto resource = http::config_resource(names.tenant, names.config_group, names.data_id);
    if (!n.to->may_read(resource)) continue;
    json_members more;
    more.text("dataId", names.data_id)
        .text("group", names.config_group)
        .text("tenant", tenant_as_sent(n.what.first, n.what.second));
    n.to->push("ConfigChangeNotifyRequest", "config", n.request, more);
  }
}

void config_watchers::notify(const std::string& key, std::uint64_t time_ms,
                             std::vector<notification>& out) {
  const auto on_key = watches_.find(key);
  if (on_key == watches_.end()) return;
  for (auto& [who, w] : on_key->second) {
    w.reminders = options_.reminders_max;
    notify(who.first, w, {key, who.second}, time_ms, out);
  }
}

void config_watchers::notify(const session_ptr& who, watch& w, const watched& what,
                             std::uint64_t time_ms, std::vector<notification>& out) {
  if (w.awaits != 0) {
    w.behind = true;
    return;
  }
  w.awaits = who->next_request();
  clients_[who.get()].awaited.emplace(w.awaits, what);
  repeats_.emplace(time_ms + options_.answer_wait_ms + options_.pause_ms,
                   unanswered{who, w.awaits});
  out.push_back({who, w.awaits, what});
}

config_watchers::watch* config_watchers::find(const session_ptr& who, const watched& what) {
  const auto on_key = watches_.find(what.first);
  if (on_key == watches_.end()) return nullptr;
  const auto found = on_key->second.find({who, what.second});
  return found == on_key->second.end() ? nullptr : &found->second;
}

void config_watchers::remind(std::uint64_t time_ms, std::vector<notification>& out) {
  while (!reminders_.empty() && reminders_.begin()->first <= time_ms) {
    const auto due = reminders_.extract(reminders_.begin());
    const auto& [of, what] = due.mapped();
    const auto who = of.lock();
    auto* w = find(who, what);
    if (!w || w->reminders == 0 || w->awaits != 0 || w->reminder_ms != due.key()) continue;
    --w->reminders;
    notify(who, *w, what, time_ms, out);
  }
}

void config_watchers::repeat(std::uint64_t time_ms, std::vector<notification>& out) {
  while (!repeats_.empty() && repeats_.begin()->first <= time_ms) {
    const auto late = repeats_.begin()->second;
    repeats_.erase(repeats_.begin());
    const auto who = late.of.lock();
    const auto of = clients_.find(who.get());
    if (!who || of == clients_.end()) continue;
    const auto found = of->second.awaited.find(late.request);
    if (found == of->second.awaited.end()) continue;
    const auto what = found->second;
    auto& w = watches_[what.first][{who, what.second}];
    if (++w.repeats > options_.repeats_max) {
      w = {};
      of->second.awaited.erase(found);
      continue;
    }
    repeats_.emplace(time_ms + options_.answer_wait_ms + options_.pause_ms * (w.repeats + 1), late);
    out.push_back({who, late.request, what});
  }
}

}  // namespace troupe::grpc
