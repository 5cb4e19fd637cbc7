#include "tests/nacos/copies/world.hpp"

#include <utility>

#include "codec/feature.hpp"
#include "nacos/naming/copies/copies_codec.hpp"

namespace copies_world {

using troupe::completion;
using troupe::error;
using troupe::error_code;
using troupe::result;
namespace raft = troupe::raft;

namespace {

constexpr std::uint64_t look_ms = 100;
constexpr std::uint64_t patience_ms = 4 * second;
constexpr std::uint64_t epoch_ms = 1'700'000'000'000;

std::size_t index_of(raft::node_id n) {
  return static_cast<std::size_t>(n.value()) - 1;
}

}  // namespace

world::world(std::size_t nodes, std::uint64_t grace_ms, std::uint64_t tick_ms)
    : grace_ms_(grace_ms), tick_ms_(tick_ms), nodes_(nodes) {
  for (std::size_t n = 0; n < nodes; ++n) start(n);
}

world::~world() = default;

// ---- time ---------------------------------------------------------------------------------------

void world::run_for(std::uint64_t ms) {
  run_until([] { return false; }, ms);
}

bool world::run_until(const std::function<bool()>& done, std::uint64_t most_ms) {
  const auto end = now_ms_ + most_ms;
  while (!events_.empty() && events_.begin()->first <= end) {
    if (done()) return true;
    auto next = events_.extract(events_.begin());
    now_ms_ = std::max(now_ms_, next.key());
    next.mapped()();
    if (!look_ || now_ms_ < looked_ms_ + look_ms) continue;
    looked_ms_ = now_ms_;
    look_();
  }
  now_ms_ = end;
  return done();
}

// ---- nodes --------------------------------------------------------------------------------------

void world::start(std::size_t n) {
  auto& o = nodes_.at(n);
  o.run = ++runs_;
  o.is_frozen = false;
  o.missed.clear();
  o.shown = std::make_shared<naming::catalogue>();
  o.shown->instances_begin();
  o.shown->instances_loaded();
  o.shown->settings_begin();
  o.shown->settings_loaded();
  o.shown->overlays_begin();
  o.shown->overlays_loaded();
  o.shown->watch([changes = o.changes](const auto&) { ++*changes; });
  naming::shared_instances_options s;
  s.copies.self = {raft::node_id{n + 1}, o.run};
  s.copies.grace_ms = grace_ms_;
  s.wall_ms = [this, n] { return epoch_ms + now_ms_ + nodes_[n].ahead_ms; };
  s.steady_us = [this] { return now_ms_ * 1'000; };
  s.others = [this, n] {
    std::vector<raft::node_id> all;
    for (std::size_t i = 0; i < nodes_.size(); ++i) {
      if (i != n) all.push_back(raft::node_id{i + 1});
    }
    return all;
  };
  s.ask = [this, n](raft::node_id to, const raft::bytes& question, completion done) {
    ask(n, index_of(to), question, std::move(done));
  };
  s.after = [this, n, run = o.run](std::uint64_t delay_ms, std::function<void()> work) {
    at(now_ms_ + delay_ms,
       [this, n, run, work = std::move(work)] { on(n, run, [work](node&) { work(); }); });
  };
  o.shared = std::make_shared<naming::shared_instances>(o.shown, std::move(s));
  if (!o.file.empty()) o.shared->recall(naming::decode_saved(o.file).value());
  o.own = std::make_unique<naming::ephemeral_instances>(
      o.shown, [this] { return now_ms_; }, naming::ephemeral_instances::options(), o.shared);
  o.shared->on_visit([own = o.own.get()](const naming::visit& v) {
    own->visited_elsewhere(v.name.service, v.name.address, v.deregisters, v.until_us);
  });
  // Stagger the nodes' ticks.
  at(now_ms_ + n * 7, [this, n, run = o.run] { tick(n, run); });
}

void world::on(std::size_t n, std::uint64_t run, const std::function<void(node&)>& happens) {
  auto& o = nodes_.at(n);
  if (o.run != run || !o.shared) return;
  if (o.is_frozen) {
    o.missed.push_back([this, n, run, happens] { on(n, run, happens); });
  } else {
    happens(o);
  }
}

void world::tick(std::size_t n, std::uint64_t run) {
  on(n, run, [this, n, run](node& o) {
    o.shared->tick();
    o.own->check();
    at(now_ms_ + tick_ms_, [this, n, run] { tick(n, run); });
  });
}

void world::kill(std::size_t n) {
  auto& o = nodes_.at(n);
  o.run = 0;
  o.own.reset();
  o.shared.reset();
  o.shown.reset();
}

void world::save(std::size_t n) {
  if (const auto saved = shared(n).saved()) nodes_.at(n).file = encode(*saved);
}

void world::stop_in_order(std::size_t n) {
  nodes_.at(n).shared->leave();
  at(now_ms_ + 3 * second, [this, n, run = nodes_.at(n).run] {
    if (nodes_.at(n).run == run) kill(n);
  });
}

void world::freeze(std::size_t n) {
  nodes_.at(n).is_frozen = true;
}

void world::go_on(std::size_t n) {
  auto& o = nodes_.at(n);
  o.is_frozen = false;
  for (const auto& happens : std::exchange(o.missed, {})) happens();
}

// ---- links --------------------------------------------------------------------------------------

void world::cut_off(std::size_t n) {
  for (std::size_t other = 0; other < nodes_.size(); ++other) {
    if (other == n) continue;
    cut(n, other);
    cut(other, n);
  }
}

void world::ask(std::size_t from, std::size_t to, const raft::bytes& question, completion done) {
  const auto run = nodes_.at(from).run;
  const auto once = std::make_shared<completion>(std::move(done));
  const auto hear = [this, from, run, once](const result& r) {
    on(from, run, [once, r](node&) {
      if (const auto call = std::exchange(*once, nullptr)) call(r);
    });
  };
  at(now_ms_ + patience_ms, [hear] {
    hear(raft::unexpected(error{error_code::read_timed_out, "", {}}));
  });
  if (!is_up(to)) {
    at(now_ms_ + delay_ms_, [hear] {
      hear(raft::unexpected(error{error_code::unreachable, "", {}}));
    });
    return;
  }
  if (cut_.contains({from, to})) return;
  ++requests_;
  bytes_ += question.size();
  const auto answer = [this, from, to, hear](const result& r) {
    if (cut_.contains({to, from})) return;
    if (r) bytes_ += r->data.size();
    at(now_ms_ + delay_ms_, [hear, r] { hear(r); });
  };
  at(now_ms_ + delay_ms_, [this, to, run_there = nodes_.at(to).run, question, answer] {
    on(to, run_there, [question, answer](node& o) { o.shared->answer(question, answer); });
  });
}

// ---- clients ------------------------------------------------------------------------------------

void world::connect(std::size_t n, const std::string& ip, const std::string& says) {
  naming::host h;
  h.ip = ip;
  h.port = 80;
  h.cluster = "DEFAULT";
  if (!says.empty()) h.metadata["says"] = says;
  own(n).publish(ip, orders, {h});
}

void world::deregister(std::size_t n, const std::string& ip) {
  own(n).publish(ip, orders, {});
}

void world::disconnect(std::size_t n, const std::string& ip) {
  while (own(n).end(ip)) {
  }
}

void world::enroll(std::size_t n, const std::string& ip, const std::string& says) {
  naming::host h;
  h.ip = ip;
  h.port = 80;
  h.metadata["says"] = says;
  h.metadata["preserved.heart.beat.timeout"] = "3600000";
  h.metadata["preserved.ip.delete.timeout"] = "3600000";
  own(n).enroll(orders, h);
}

bool world::withdraw(std::size_t n, const std::string& ip) {
  const auto is_done = std::make_shared<bool>(false);
  shared(n).deregister(
      {orders, ip + ":80"}, [this, n, ip] { return own(n).withdraw(orders, ip, 80); },
      [is_done](bool, bool) { *is_done = true; });
  return run_until([&] { return *is_done; }, 3 * second);
}

bool world::catch_up(std::size_t n) {
  const auto outcome = std::make_shared<std::optional<bool>>();
  shared(n).catch_up([outcome](bool is_complete) { *outcome = is_complete; });
  run_until([&] { return outcome->has_value(); }, 3 * second);
  return outcome->value_or(false);
}

// ---- listed instances ----

std::string world::list(std::size_t n) const {
  std::string out;
  const auto s = nodes_.at(n).shown->find(orders);
  if (!s) return out;
  for (const auto& h : s->hosts) {
    out += (out.empty() ? "" : " ") + h->ip;
    const auto says = h->metadata.find("says");
    if (says != h->metadata.end()) out += '=' + says->second;
    if (!h->healthy) out += '!';
  }
  return out;
}

std::set<std::string> world::ips(std::size_t n) const {
  std::set<std::string> out;
  const auto s = nodes_.at(n).shown->find(orders);
  if (!s) return out;
  for (const auto& h : s->hosts) out.insert(h->ip);
  return out;
}

bool world::all_show(const std::string& wanted) const {
  for (std::size_t n = 0; n < nodes_.size(); ++n) {
    if (is_up(n) && list(n) != wanted) return false;
  }
  return true;
}

}  // namespace copies_world
