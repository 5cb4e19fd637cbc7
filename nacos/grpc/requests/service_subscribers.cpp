#include "nacos/grpc/requests/service_subscribers.hpp"

#include <algorithm>
#include <tuple>

#include "nacos/operations/resources.hpp"

namespace troupe::grpc {

namespace {

/// Whether hosts were only removed, with none added or changed. A service's hosts are sorted by
/// client, and an unchanged host is the same object.
bool only_got_shorter(const naming::service_ptr& before, const naming::service_ptr& now) {
  if (!before || before->hosts.empty()) return false;
  if (!now) return true;
  if (now->settings != before->settings || now->hosts.size() >= before->hosts.size()) return false;
  auto at = before->hosts.begin();
  for (const auto& h : now->hosts) {
    at = std::find(at, before->hosts.end(), h);
    if (at == before->hosts.end()) return false;
    ++at;
  }
  return true;
}

}  // namespace

service_subscribers::service_subscribers(std::shared_ptr<const naming::catalogue> services,
                                         std::shared_ptr<const naming::switch_board> switches,
                                         std::function<std::uint64_t()> now_ms, options limits)
    : catalogue_(std::move(services)),
      switches_(std::move(switches)),
      now_ms_(std::move(now_ms)),
      options_(limits) {}

service_list service_subscribers::render(const naming::service_key& key,
                                         const naming::catalogue::stamped& found,
                                         const std::string& clusters) const {
  list_wanted wanted;
  wanted.clusters = clusters;
  wanted.cache_ms = switches_->now()->push_cache_ms;
  return list_of(key, found.shown.get(), found.reference_ms, wanted);
}

// ---- subscriptions ------------------------------------------------------------------------------

std::optional<service_list> service_subscribers::subscribe(const session_ptr& who,
                                                           const naming::service_key& key,
                                                           const std::string& clusters) {
  subscription_ptr s;
  {
    const std::lock_guard lock(mutex_);
    auto& mine = clients_[who.get()].subscriptions[{key, clusters}];
    if (!mine) {
      if (size_ >= options_.subscriptions_max) {
        clients_[who.get()].subscriptions.erase({key, clusters});
        return std::nullopt;
      }
      ++size_;
      mine = std::make_shared<subscription>();
      mine->to = who;
      mine->service = key;
      mine->clusters = clusters;
      services_[key].by.insert(mine);
    }
    s = mine;
    s->answering = true;
  }
  // From here on, every change of the service finds the subscription.
  const auto found = catalogue_->find_stamped(key, now_ms_());
  auto list = render(key, found, clusters);
  const std::lock_guard lock(mutex_);
  s->shown = 0;
  // An older push in flight may reach the client after this response.
  s->behind = s->behind || s->awaits != 0;
  const auto in = services_.find(key);
  if (in != services_.end() && !in->second.seen) in->second.seen = found.shown;
  return list;
}

void service_subscribers::answered(const session_ptr& who, const naming::service_key& key,
                                   const std::string& clusters, std::uint64_t time_ms) {
  const std::lock_guard lock(mutex_);
  const auto of = clients_.find(who.get());
  if (of == clients_.end()) return;
  const auto found = of->second.subscriptions.find({key, clusters});
  if (found == of->second.subscriptions.end()) return;
  found->second->answering = false;
  due(key, std::exchange(found->second->behind, false) ? 0 : time_ms + options_.merged_ms);
}

void service_subscribers::drop(client& of, const subscription_ptr& s) {
  of.awaited.erase(s->awaits);
  const auto in = services_.find(s->service);
  in->second.by.erase(s);
  if (in->second.by.empty()) {
    due_.erase(s->service);
    services_.erase(in);
  }
  --size_;
}

void service_subscribers::unsubscribe(const session_ptr& who, const naming::service_key& key,
                                      const std::string& clusters) {
  const std::lock_guard lock(mutex_);
  const auto of = clients_.find(who.get());
  if (of == clients_.end()) return;
  const auto found = of->second.subscriptions.find({key, clusters});
  if (found == of->second.subscriptions.end()) return;
  drop(of->second, found->second);
  of->second.subscriptions.erase(found);
  if (of->second.subscriptions.empty()) clients_.erase(of);
}

void service_subscribers::forget(const session_ptr& who) {
  const std::lock_guard lock(mutex_);
  const auto of = clients_.find(who.get());
  if (of == clients_.end()) return;
  for (const auto& [name, s] : of->second.subscriptions) drop(of->second, s);
  clients_.erase(of);
}

bool service_subscribers::acknowledged(const session_ptr& who, std::uint64_t request,
                                       std::uint64_t time_ms) {
  const std::lock_guard lock(mutex_);
  const auto of = clients_.find(who.get());
  if (of == clients_.end()) return false;
  const auto found = of->second.awaited.find(request);
  if (found == of->second.awaited.end()) return false;
  const auto s = found->second;
  of->second.awaited.erase(found);
  s->awaits = 0;
  const auto cost_ms = time_ms - std::min(time_ms, s->pushed_ms);
  ++counts_.acked;
  counts_.cost_ms_total += cost_ms;
  counts_.cost_ms_max = std::max(counts_.cost_ms_max, cost_ms);
  if (std::exchange(s->behind, false)) due(s->service, 0);
  return true;
}

std::size_t service_subscribers::size() const {
  const std::lock_guard lock(mutex_);
  return size_;
}

std::vector<naming::subscriber> service_subscribers::subscribers(
    const naming::service_key& key) const {
  std::vector<naming::subscriber> all;
  const std::lock_guard lock(mutex_);
  const auto in = services_.find(key);
  if (in == services_.end()) return all;
  for (const auto& s : in->second.by) {
    const auto& said = s->to->info();
    all.push_back({said.ip, 0, said.version, said.app, s->clusters, s->to->link()->id()});
  }
  std::sort(all.begin(), all.end(), [](const auto& a, const auto& b) {
    return std::tie(a.connection, a.clusters) < std::tie(b.connection, b.clusters);
  });
  return all;
}

std::vector<naming::service_key> service_subscribers::subscribed_by(const session_ptr& who) const {
  std::vector<naming::service_key> all;
  const std::lock_guard lock(mutex_);
  const auto of = clients_.find(who.get());
  if (of == clients_.end()) return all;
  for (const auto& [name, s] : of->second.subscriptions) {
    if (all.empty() || all.back() != s->service) all.push_back(s->service);
  }
  return all;
}

naming::push_counts service_subscribers::counts() const {
  const std::lock_guard lock(mutex_);
  auto all = counts_;
  all.subscribers = clients_.size();
  all.subscriptions = size_;
  return all;
}

// ---- changes ------------------------------------------------------------------------------------

bool service_subscribers::changed(const naming::service_key& key) {
  {
    const std::lock_guard lock(mutex_);
    if (!services_.contains(key)) return false;
  }
  changed_.add(key);
  noted_ = true;
  return true;
}

void service_subscribers::due(const naming::service_key& key, std::uint64_t time_ms) {
  const auto [at, is_new] = due_.try_emplace(key, time_ms);
  if (!is_new) at->second = std::min(at->second, time_ms);
}

bool service_subscribers::has_work(std::uint64_t time_ms) const {
  if (noted_) return true;
  const std::lock_guard lock(mutex_);
  return (!repeats_.empty() && repeats_.front().due_ms <= time_ms) ||
         std::any_of(due_.begin(), due_.end(),
                     [time_ms](const auto& each) { return each.second <= time_ms; });
}

void service_subscribers::work(std::uint64_t time_ms) {
  constexpr std::size_t taken_at_once = 4'096;
  noted_ = false;
  for (bool more = true; more;) {
    const auto taken = changed_.take(taken_at_once);
    more = taken.more;
    for (const auto& key : taken.keys) look(key, time_ms);
  }
  repeat(time_ms);
  // Changes are held back, and the current list is pushed when the switch is turned on again.
  if (!switches_->now()->push_enabled) return;
  std::vector<naming::service_key> now;
  {
    const std::lock_guard lock(mutex_);
    for (auto at = due_.begin(); at != due_.end();) {
      if (at->second > time_ms) {
        ++at;
        continue;
      }
      now.push_back(at->first);
      at = due_.erase(at);
    }
  }
  for (const auto& key : now) push_all(key, time_ms);
}

/// Schedules the push for a changed service.
void service_subscribers::look(const naming::service_key& key, std::uint64_t time_ms) {
  const auto known = catalogue_->summary_of(key);
  std::unique_lock lock(mutex_);
  const auto in = services_.find(key);
  if (in == services_.end()) return;
  const auto seen = in->second.seen;
  if (!seen || (known && known->instances >= seen->hosts.size())) return due(key, time_ms);
  lock.unlock();
  const bool is_delayed = only_got_shorter(seen, catalogue_->find(key));
  lock.lock();
  due(key, is_delayed ? time_ms + options_.merged_ms : time_ms);
}

/// Resends the current list to clients that have not acknowledged a push.
void service_subscribers::repeat(std::uint64_t time_ms) {
  const std::lock_guard lock(mutex_);
  while (!repeats_.empty() && repeats_.front().due_ms <= time_ms) {
    const auto late = std::move(repeats_.front());
    repeats_.pop_front();
    const auto s = late.of.lock();
    if (!s || s->awaits != late.request) continue;
    const auto of = clients_.find(s->to.get());
    if (of == clients_.end()) continue;
    of->second.awaited.erase(s->awaits);
    s->awaits = 0;
    s->shown = 0;
    ++counts_.repeated;
    due(s->service, time_ms);
  }
}

void service_subscribers::push_all(const naming::service_key& key, std::uint64_t time_ms) {
  lists rendered;
  {
    const std::lock_guard lock(mutex_);
    const auto in = services_.find(key);
    if (in == services_.end()) return;
    for (const auto& s : in->second.by) {
      if (s->is_busy()) {
        s->behind = true;
      } else {
        rendered.try_emplace(s->clusters);
      }
    }
  }
  if (rendered.empty()) return;
  const auto found = catalogue_->find_stamped(key, now_ms_());
  for (auto& [clusters, body] : rendered) {
    const auto list = render(key, found, clusters);
    body.members.json("serviceInfo", list.json);
    body.digest = list.digest;
  }
  std::vector<push> pushes;
  {
    const std::lock_guard lock(mutex_);
    pushes = pushes_of(key, found.shown, rendered, time_ms);
  }
  const auto resource = http::service_resource(key.namespace_id, key.service_group, key.name);
  for (const auto& p : pushes) {
    if (!p.to->may_read(resource)) continue;
    p.to->push("NotifySubscriberRequest", "naming", p.request, *p.members);
  }
}

std::vector<service_subscribers::push> service_subscribers::pushes_of(
    const naming::service_key& key, const naming::service_ptr& shown, const lists& rendered,
    std::uint64_t time_ms) {
  std::vector<push> out;
  const auto in = services_.find(key);
  if (in == services_.end()) return out;
  in->second.seen = shown;
  for (const auto& s : in->second.by) {
    const auto list = rendered.find(s->clusters);
    if (s->is_busy()) {
      s->behind = true;
    } else if (list == rendered.end()) {
      due(key, time_ms);  // became ready while the lists for the others were being built
    } else if (s->shown != list->second.digest) {
      s->shown = list->second.digest;
      s->awaits = s->to->next_request();
      s->pushed_ms = time_ms;
      ++counts_.pushed;
      clients_[s->to.get()].awaited.emplace(s->awaits, s);
      repeats_.push_back({s, s->awaits, time_ms + options_.repeated_ms});
      out.push_back({s->to, s->awaits, &list->second.members});
    }
  }
  return out;
}

}  // namespace troupe::grpc
