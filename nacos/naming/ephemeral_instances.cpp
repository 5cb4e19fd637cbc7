#include "nacos/naming/ephemeral_instances.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

#include "nacos/naming/beat_times.hpp"

namespace troupe::naming {

namespace {

/// Beats wait no longer than for so many of those that are due, be it all at once.
constexpr std::size_t judged_at_once = 512;

std::string address_of(const std::string& ip, std::uint16_t port) {
  return ip + ':' + std::to_string(port);
}

host_ptr with_health(host h, bool healthy) {
  h.healthy = healthy;
  return std::make_shared<const host>(std::move(h));
}

/// Numbers the instances that share an address, and drops exact duplicates.
std::map<std::string, host> by_address(std::vector<host> batch) {
  const auto fields = [](const host* h) {
    return std::tie(h->ip, h->port, h->cluster, h->healthy, h->enabled, h->weight, h->generated_id,
                    h->metadata);
  };
  const auto less = [&](const host* a, const host* b) { return fields(a) < fields(b); };
  std::set<const host*, decltype(less)> seen(less);
  std::map<std::string, std::uint32_t> counts;
  std::map<std::string, host> out;
  for (auto h = batch.rbegin(); h != batch.rend(); ++h) {
    if (seen.contains(&*h)) continue;
    h->ordinal = counts[address_of(h->ip, h->port)]++;
    auto address = h->address();
    seen.insert(&(out[std::move(address)] = std::move(*h)));
  }
  return out;
}

}  // namespace

const host_ptr& ephemeral_instances::entry::current() const {
  if (publications.empty()) return registered;
  const auto& latest = publications.back();
  const bool beats_later =
      registered && registered->healthy && registered_us > latest.registered_us;
  return beats_later ? registered : latest.published;
}

std::uint64_t ephemeral_instances::entry::due_ms() const {
  if (!registered) return UINT64_MAX;
  // Someone who may be removed sooner than turn unhealthy is removed.
  const auto after =
      registered->healthy ? std::min(unhealthy_after_ms, removed_after_ms) : removed_after_ms;
  return after > UINT64_MAX - beaten_ms ? UINT64_MAX : beaten_ms + after;
}

ephemeral_instances::ephemeral_instances(std::shared_ptr<catalogue> shown, clock now,
                                         options limits, std::shared_ptr<ephemeral_display> display)
    : catalogue_(std::move(shown)),
      display_(display ? std::move(display) : std::make_shared<own_catalogue>(catalogue_)),
      clock_(std::move(now)),
      options_(limits),
      clock_ms_(clock_()) {}

std::uint64_t ephemeral_instances::advance() {
  const auto now = clock_();
  // Calls meet the lock in another order than they read the clock.
  if (now > clock_ms_) {
    time_ms_ += std::min(now - clock_ms_, options_.gap_ms_max);
    clock_ms_ = now;
  }
  return time_ms_;
}

/// Two registrations of one moment differ as well.
std::uint64_t ephemeral_instances::next_registration() {
  registered_us_ = std::max(registered_us_ + 1, display_->now_us());
  return registered_us_;
}

// ---- entries ------------------------------------------------------------------------------------

ephemeral_instances::entry* ephemeral_instances::find(const service_key& service,
                                                      std::string_view address) {
  const auto in = services_.find(service);
  if (in == services_.end()) return nullptr;
  const auto found = in->second.find(address);
  return found == in->second.end() ? nullptr : &found->second;
}

ephemeral_instances::entry& ephemeral_instances::insert(const service_key& service,
                                                        const std::string& address) {
  const auto in = services_.try_emplace(service).first;
  const auto at = in->second.try_emplace(address).first;
  auto& e = at->second;
  e.service = &in->first;
  e.address = &at->first;
  e.due = deadlines_.emplace(UINT64_MAX, &e);
  return e;
}

void ephemeral_instances::drop(entry& e) {
  deadlines_.erase(e.due);
  const auto in = services_.find(*e.service);
  in->second.erase(in->second.find(*e.address));
  if (in->second.empty()) services_.erase(in);
}

void ephemeral_instances::rearm(entry& e, std::uint64_t due_ms) {
  if (e.due->first == due_ms) return;
  deadlines_.erase(e.due);
  e.due = deadlines_.emplace(due_ms, &e);
}

beat_times ephemeral_instances::learn_times(entry& e) const {
  const auto shown = catalogue_->find_host(*e.service, *e.address + "#true");
  const bool is_shown = shown && e.current() == e.registered;
  const auto times = beat_times::of(is_shown ? shown->metadata : e.registered->metadata);
  e.unhealthy_after_ms = times.unhealthy_after_ms;
  e.removed_after_ms = times.removed_after_ms;
  return times;
}

std::optional<ephemeral_failure> ephemeral_instances::show(entry& e) {
  const auto& current = e.current();
  const bool beats = current == e.registered;
  const auto registered_us = beats ? e.registered_us : e.publications.back().registered_us;
  const auto refused = display_->put_ephemeral(*e.service, {current, registered_us, beats});
  if (refused) {
    drop(e);
    return *refused == ephemeral_refusal::persistent_service
               ? ephemeral_failure::persistent_service
               : ephemeral_failure::too_many_in_service;
  }
  if (e.registered) learn_times(e);
  rearm(e, e.due_ms());
  return std::nullopt;
}

void ephemeral_instances::settle(entry& e) {
  if (e.current()) {
    show(e);
    return;
  }
  display_->erase_ephemeral(*e.service, *e.address + "#true");
  drop(e);
}

// ---- what clients ask for ---------------------------------------------------------

std::optional<ephemeral_failure> ephemeral_instances::enroll(const service_key& service, host h) {
  const std::lock_guard lock(mutex_);
  const auto address = address_of(h.ip, h.port);
  return enroll(service, address, std::move(h), advance());
}

std::optional<ephemeral_failure> ephemeral_instances::enroll(const service_key& service,
                                                             const std::string& address, host h,
                                                             std::uint64_t now) {
  auto* e = find(service, address);
  if (!e) {
    if (deadlines_.size() >= options_.instances_max) return ephemeral_failure::too_many_on_node;
    e = &insert(service, address);
  }
  h.ephemeral = true;
  e->registered = std::make_shared<const host>(std::move(h));
  e->registered_us = next_registration();
  e->beaten_ms = now;
  return show(*e);
}

bool ephemeral_instances::withdraw(const service_key& service, const std::string& ip,
                                   std::uint16_t port) {
  const std::lock_guard lock(mutex_);
  advance();
  const auto address = address_of(ip, port);
  auto* e = find(service, address);
  const bool was_elsewhere = display_->withdrawn_here(service, address);
  if (!e || !e->registered) return was_elsewhere;
  e->registered.reset();
  settle(*e);
  return true;
}

beat_answer ephemeral_instances::beat(const service_key& service, const std::string& ip,
                                      std::uint16_t port) {
  const std::lock_guard lock(mutex_);
  return hear(service, address_of(ip, port), advance());
}

void ephemeral_instances::visited_elsewhere(const service_key& service, const std::string& address,
                                            bool deregisters, std::uint64_t until_us) {
  const std::lock_guard lock(mutex_);
  const auto now = advance();
  auto* e = find(service, address);
  if (!e || !e->registered) return;
  if (!deregisters) {
    hear(service, address, now);
    return;
  }
  if (e->registered_us > until_us) return;
  e->registered.reset();
  settle(*e);
}

beat_answer ephemeral_instances::hear(const service_key& service, const std::string& address,
                                      std::uint64_t now) {
  auto* e = find(service, address);
  const auto known = catalogue_->summary_of(service);
  if (known && !known->ephemeral) {
    // A group agreed on it meanwhile, and that counts.
    if (e) {
      display_->erase_ephemeral(service, address + "#true");
      drop(*e);
    }
    return {beat_outcome::persistent_service, {}};
  }
  const auto there = display_->beaten_here(service, address);
  if (there.instance && e && e->registered && there.registered_us > e->registered_us) {
    // It was registered anew at another node: what is here is old, and one takes care of it.
    e->registered.reset();
    settle(*e);
    e = find(service, address);
  }
  if (!e || !e->registered) {
    if (!there.instance) return {};
    if (there.is_without_node) {
      auto taken_over = *there.instance;
      taken_over.healthy = true;  // it has just beaten
      if (enroll(service, address, std::move(taken_over), now)) return {};
    }
    const auto its = beat_times::of(there.instance->metadata);
    return {beat_outcome::alive, its.own_interval ? std::optional(its.interval_ms) : std::nullopt};
  }
  e->beaten_ms = now;
  const bool revives = !e->registered->healthy;
  if (revives) e->registered = with_health(*e->registered, true);
  // The persistent service that had taken its place may be gone again.
  if ((revives || !catalogue_->find_host(service, address + "#true")) && show(*e)) return {};
  const auto times = learn_times(*e);
  // Less patience than when it was last looked at.
  if (e->due_ms() < e->due->first) rearm(*e, e->due_ms());
  return {beat_outcome::alive,
          times.own_interval ? std::optional(times.interval_ms) : std::nullopt};
}

// ---- connections --------------------------------------------------------------------------------

std::optional<ephemeral_failure> ephemeral_instances::refusal_of(
    const service_key& service, const std::map<std::string, host>& wanted) {
  if (wanted.empty()) return std::nullopt;
  const auto known = catalogue_->summary_of(service);
  if (known && !known->ephemeral) return ephemeral_failure::persistent_service;
  const auto added =
      static_cast<std::size_t>(std::count_if(wanted.begin(), wanted.end(), [&](const auto& each) {
        return find(service, each.first) == nullptr;
      }));
  if (added == 0) return std::nullopt;
  if ((known ? known->instances : 0) + added > processors::naming::instances_per_service_max) {
    return ephemeral_failure::too_many_in_service;
  }
  if (deadlines_.size() + added > options_.instances_max)
    return ephemeral_failure::too_many_on_node;
  return std::nullopt;
}

std::optional<ephemeral_failure> ephemeral_instances::hold(const std::string& connection,
                                                           const service_key& service,
                                                           const std::string& address, host h) {
  auto* e = find(service, address);
  if (!e) e = &insert(service, address);
  std::erase_if(e->publications, [&](const auto& p) {
    return p.connection == connection || left_.contains(p.connection);
  });
  doubt_publisher(*e);
  h.ephemeral = true;
  e->publications.push_back(
      {connection, next_registration(), std::make_shared<const host>(std::move(h))});
  return show(*e);
}

void ephemeral_instances::release(const std::string& connection, const service_key& service,
                                  const std::string& address) {
  auto* e = find(service, address);
  if (!e) return;  // a persistent service has taken its place
  const bool was_latest =
      !e->publications.empty() && e->publications.back().connection == connection;
  const auto gone =
      std::erase_if(e->publications, [&](const auto& p) { return p.connection == connection; });
  if (gone == 0) return;
  if (was_latest) doubt_publisher(*e);
  settle(*e);
}

/// The latest one only: each of the others was doubted when the next one came.
void ephemeral_instances::doubt_publisher(const entry& e) {
  if (!e.publications.empty()) doubted_.insert(e.publications.back().connection);
}

std::set<std::string> ephemeral_instances::take_doubted() {
  const std::lock_guard lock(mutex_);
  for (const auto& [service, address] : display_->take_contested()) {
    auto* e = find(service, address);
    if (!e) continue;
    // A client that was sent away has arrived.
    const auto gone =
        std::erase_if(e->publications, [&](const auto& p) { return left_.contains(p.connection); });
    doubt_publisher(*e);
    if (gone != 0) settle(*e);
  }
  return std::exchange(doubted_, {});
}

std::optional<ephemeral_failure> ephemeral_instances::publish(const std::string& connection,
                                                              const service_key& service,
                                                              std::vector<host> hosts) {
  auto wanted = by_address(std::move(hosts));
  const std::lock_guard lock(mutex_);
  advance();
  if (const auto refused = refusal_of(service, wanted)) return refused;
  const auto of = connections_.try_emplace(connection).first;
  const auto there = of->second.try_emplace(service).first;
  auto& now = there->second;
  const auto before = std::exchange(now, {});
  std::optional<ephemeral_failure> failed;
  for (auto& [address, h] : wanted) {
    failed = hold(connection, service, address, std::move(h));
    if (failed) break;
    now.push_back(address);
  }
  // Behind the new ones: nobody sees a list without either.
  for (const auto& address : before) {
    if (!std::binary_search(now.begin(), now.end(), address)) release(connection, service, address);
  }
  if (now.empty()) of->second.erase(there);
  if (of->second.empty()) connections_.erase(of);
  return failed;
}

std::map<service_key, std::vector<std::string>> ephemeral_instances::published_by(
    const std::string& connection) const {
  const std::lock_guard lock(mutex_);
  const auto of = connections_.find(connection);
  if (of == connections_.end()) return {};
  return {of->second.begin(), of->second.end()};
}

void ephemeral_instances::leave(const std::string& connection) {
  const std::lock_guard lock(mutex_);
  if (connections_.contains(connection)) left_.insert(connection);
}

bool ephemeral_instances::end(const std::string& connection) {
  const std::lock_guard lock(mutex_);
  advance();
  left_.erase(connection);
  doubted_.erase(connection);
  if (!display_->is_waking()) return take_away(connection);
  if (connections_.contains(connection)) ended_.insert(connection);
  return false;
}

bool ephemeral_instances::take_away(const std::string& connection) {
  const auto of = connections_.find(connection);
  if (of == connections_.end()) return false;
  if (display_->is_leaving()) {
    connections_.erase(of);
    return false;
  }
  auto& services = of->second;
  for (std::size_t taken = 0; taken < judged_at_once && !services.empty(); ++taken) {
    const auto first = services.begin();
    auto& addresses = first->second;
    release(connection, first->first, addresses.back());
    addresses.pop_back();
    if (addresses.empty()) services.erase(first);
  }
  if (!services.empty()) return true;
  connections_.erase(of);
  return false;
}

// ---- time ---------------------------------------------------------------------------------------

void ephemeral_instances::check() {
  while (check_some()) {
  }
}

bool ephemeral_instances::check_some() {
  const std::lock_guard lock(mutex_);
  const auto now = advance();
  if (!ended_.empty() && !display_->is_waking()) {
    if (!take_away(*ended_.begin())) ended_.erase(ended_.begin());
    return true;
  }
  for (std::size_t judged = 0; judged < judged_at_once; ++judged) {
    if (deadlines_.empty() || deadlines_.begin()->first > now) return false;
    judge(*deadlines_.begin()->second);
  }
  return true;
}

void ephemeral_instances::judge(entry& e) {
  learn_times(e);
  const auto due = e.due_ms();
  if (due > time_ms_) return rearm(e, due);  // it has beaten since
  const auto silent_ms = time_ms_ - e.beaten_ms;
  if (silent_ms >= e.removed_after_ms) {
    e.registered.reset();
    return settle(e);
  }
  e.registered = with_health(*e.registered, false);
  show(e);
}

std::size_t ephemeral_instances::size() const {
  const std::lock_guard lock(mutex_);
  return deadlines_.size();
}

}  // namespace troupe::naming
