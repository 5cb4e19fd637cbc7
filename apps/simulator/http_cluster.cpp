#include "apps/simulator/http_cluster.hpp"

#include <algorithm>

#include "apps/simulator/time_skipper.hpp"
#include "cluster/directory/cluster_directory.hpp"
#include "http/access/guard.hpp"
#include "http/actors/actors_extension.hpp"
#include "http/wire/json_answer.hpp"
#include "http/wire/long_answer.hpp"
#include "http/wire/paced_response.hpp"
#include "http/wire/streamed_response.hpp"
#include "http/workers/workers_extension.hpp"
#include "node/missing_app.hpp"
#include "node/node_internals.hpp"
#include "node/worker_apps.hpp"
#include "troupe/processor.hpp"

namespace troupe::simulated {
namespace {

/// The cluster whose time the guard has. There is one at a time.
const node_world*& guarded_world() {
  static const node_world* world = nullptr;
  return world;
}

/// Checks only end users. Requests that wait refer to it, so it outlives all nodes.
const http::guard& open_guard() {
  static const http::guard door(std::make_shared<http::authenticator>(
                                    http::auth_settings{}, std::make_shared<http::account_table>(),
                                    [] { return wall_ms(*guarded_world()); }),
                                std::function<std::uint64_t()>([] { return 0; }));
  return door;
}

/// A cluster is founded with its first group, and worker apps come later.
class founding_group final : public processor, public never_blocks {
 public:
  [[nodiscard]] std::string group() const override { return "troupe_simulator"; }
  reply apply(const command& /*entry*/, state_batch& /*batch*/) override { return {}; }
  [[nodiscard]] reply query(std::string_view /*request*/,
                            const state_view& /*view*/) const override {
    return {};
  }
};

}  // namespace

/// Lives as long as one process of a node.
struct http_cluster::node_routes {
  explicit node_routes(node& on) {
    const http::app_source apps{
        [&on](const std::string& name) { return durable::find_app(on, name); },
        [&on] { return durable::apps_of(on); },
        [&on](const std::string& name, auto done) {
          groups::explain_missing_app(on, name, std::move(done));
        },
        [](const std::string& /*name*/, const auto& done) { done({}); }};
    const auto registrar = [&on](const std::string& name, auto shards, auto instance, auto done) {
      groups::register_worker_app(on, {name, shards, instance}, std::move(done));
    };
    const auto actors = http::actors_extension(apps);
    actors.add_routes(router, open_guard());
    router.set_gate(
        [need_of = actors.need_of](const http::exchange_ptr& call, std::function<void()> pass) {
          const auto& r = call->request();
          if (!open_guard().checks(r)) return pass();
          open_guard().admit(call, need_of(r).value_or(http::access_need{}), std::move(pass));
        });
    http::workers_extension(apps, registrar).add_routes(router, open_guard());
  }

  http::router router;
  std::shared_ptr<http::turn_queue> turns = std::make_shared<http::turn_queue>(1);
  std::map<std::string, std::shared_ptr<void>> marks;  ///< by client
};

class http_cluster::connected_exchange final
    : public http::exchange,
      public http::answers_aside,
      public http::paced_response,
      public http::streamed_response,
      public std::enable_shared_from_this<connected_exchange> {
 public:
  connected_exchange(http_cluster& cluster, std::uint64_t id, sent_request sent)
      : cluster_(cluster),
        id_(id),
        sent_(std::move(sent)),
        routes_(cluster.routes_.at(sent_.to)),
        turns_(routes_.lock()->turns) {
    const std::string_view target = sent_.target;
    const auto mark = std::min(target.find('?'), target.size());
    request_ = {sent_.method,
                target.substr(0, mark),
                target.substr(std::min(mark + 1, target.size())),
                {sent_.headers.begin(), sent_.headers.end()},
                sent_.body,
                "127.0.0.1"};
  }

  [[nodiscard]] const http::request& request() const override { return request_; }
  void respond(http::response answer) override {
    gone_ = nullptr;
    if (routes_.expired()) return;
    const bool is_broken = is_chunking_ && answer.status != 200;
    if (is_streaming_) answer = {};
    cluster_.deliver(id_, is_broken ? delivery::broken : delivery::responded, std::move(answer));
  }
  void write_part(http::response part, std::function<void()> next) override {
    is_streaming_ = true;
    write(std::move(part), std::move(next));
  }
  void write_chunk(http::response part, std::function<void()> next) override {
    is_chunking_ = true;
    write(std::move(part), std::move(next));
  }
  void post(std::function<void()> work) override { post_after({}, std::move(work)); }
  void post_aside(std::function<void()> work) override { post(std::move(work)); }
  void post_after(std::chrono::milliseconds pause, std::function<void()> work) override {
    if (routes_.expired()) return;
    cluster_.after(pause, [self = shared_from_this(), work = std::move(work)] { self->run(work); });
  }
  void on_disconnect(std::function<void()> gone) override { gone_ = std::move(gone); }
  [[nodiscard]] bool is_kept_alive() const override { return cluster_.pending_.contains(id_); }
  std::shared_ptr<void> mark_connection(const std::shared_ptr<void>& mark) override {
    return std::exchange(routes_.lock()->marks[sent_.client], mark);
  }
  [[nodiscard]] bool reserve(std::size_t /*bytes*/) override { return true; }
  [[nodiscard]] http::turn_queue& turns() override { return *turns_; }

  void hang_up() {
    if (auto gone = std::exchange(gone_, nullptr)) post(std::move(gone));
  }

  void run(const std::function<void()>& work) {
    if (routes_.expired()) return;
    cluster_.enter(sent_.to, [&] {
      try {
        work();
      } catch (const std::exception& e) {
        respond(http::answer_of(500, "internal", e.what()));
      }
    });
  }

 private:
  void write(http::response part, std::function<void()> next) {
    if (routes_.expired() || !cluster_.pending_.contains(id_)) return;
    cluster_.deliver(id_, delivery::part, std::move(part));
    post(std::move(next));
  }

  http_cluster& cluster_;
  const std::uint64_t id_;
  const sent_request sent_;
  http::request request_;
  const std::weak_ptr<node_routes> routes_;
  const std::shared_ptr<http::turn_queue> turns_;
  std::function<void()> gone_;
  bool is_streaming_ = false;
  bool is_chunking_ = false;
};

http_cluster::http_cluster(std::uint64_t seed, std::uint32_t nodes, duration time, bool is_verbose)
    : node_world(seed, node_options{}.election_timeout, is_verbose) {
  guarded_world() = this;
  clock_spread = {};
  set_wall(time);
  for (std::uint64_t id = 1; id <= nodes; ++id) members_.emplace(id);
  for (const auto id : members_) restart(id);
  const auto is_founded = [&] {
    return std::ranges::all_of(members_, [&](node_id id) {
      return find(id)->inside().cluster->snapshot()->nodes.size() == nodes;
    });
  };
  if (!pass_until(is_founded, std::chrono::minutes{1})) throw violation("no cluster has formed");
  set_wall(time);
  last_fault_ = -std::chrono::hours{1};
}

http_cluster::~http_cluster() {
  for (const auto id : running()) kill(id);
}

// ---- requests ----------------------------------------------------------------------------------

duration http_cluster::latency() {
  return std::chrono::microseconds{100} + up_to(std::chrono::milliseconds{1});
}

std::uint64_t http_cluster::send(sent_request request, response_callback done) {
  const auto id = ++last_request_;
  pending_.emplace(id, pending{request.to, request.client, std::move(done)});
  after(latency(),
        [this, id, sent = std::move(request)]() mutable { arrive(id, std::move(sent)); });
  return id;
}

void http_cluster::arrive(std::uint64_t id, sent_request request) {
  const auto waiting = pending_.find(id);
  if (waiting == pending_.end()) return;
  const auto routes = routes_[request.to].lock();
  if (!routes) return deliver(id, delivery::unreachable);
  const auto call = std::make_shared<connected_exchange>(*this, id, std::move(request));
  waiting->second.served = call;
  call->run([&] { routes->router.route(call); });
}

void http_cluster::deliver(std::uint64_t id, delivery how, http::response response) {
  auto due = now() + latency();
  if (const auto open = pending_.find(id); open != pending_.end()) {
    due = open->second.last_delivery = std::max(due, open->second.last_delivery);
  }
  after(due - now(), [this, id, how, response = std::move(response)] {
    const auto open = pending_.find(id);
    if (open == pending_.end()) return;
    const auto done = open->second.done;
    if (how != delivery::part) pending_.erase(open);
    done(how, response);
  });
}

void http_cluster::cancel(std::uint64_t request) {
  const auto ended = pending_.extract(request);
  if (const auto call = ended ? ended.mapped().served.lock() : nullptr) call->hang_up();
}

void http_cluster::disconnect(const std::string& client) {
  std::vector<std::uint64_t> own;
  for (const auto& [id, one] : pending_) {
    if (one.client == client) own.push_back(id);
  }
  for (const auto id : own) cancel(id);
  for (const auto id : running()) enter(id, [&] { routes_.at(id).lock()->marks.erase(client); });
  last_fault_ = now();
}

// ---- faults ------------------------------------------------------------------------------------

void http_cluster::kill(node_id id) {
  if (find(id) == nullptr) return;
  for (const auto& [request, one] : pending_) {
    if (one.to != id) continue;
    deliver(request, delivery::broken);
    if (const auto call = one.served.lock()) call->on_disconnect(nullptr);
  }
  crash(id);
  last_fault_ = now();
}

void http_cluster::restart(node_id id) {
  if (find(id) != nullptr) return;
  const auto setup = [&](node& started) {
    const auto added = started.add(std::make_shared<founding_group>());
    if (added.code != error_code::ok) fail(added.message);
    durable::host_worker_apps(started);
    started.finish_adding();
    auto routes = std::make_shared<node_routes>(started);
    routes_[id] = routes;
    return routes;
  };
  start(id, setup, members_, false);
  last_fault_ = now();
}

void http_cluster::set_isolated(node_id id, bool is_isolated) {
  if (is_isolated) {
    isolated_.insert(id);
  } else {
    isolated_.erase(id);
  }
  repair({});
  for (const auto one : isolated_) {
    for (const auto peer : members_) {
      if (peer != one) cut(one, peer);
    }
  }
  last_fault_ = now();
}

}  // namespace troupe::simulated
