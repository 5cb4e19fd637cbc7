#include "nacos/config/config_centre.hpp"

#include <algorithm>
#include <random>

#include "actors/system_clock.hpp"
#include "nacos/http/config/config_task.hpp"
#include "processors/configuration.hpp"

namespace troupe::http {

namespace {

namespace cfg = processors::config;

const std::string group_name(processors::configuration::group_name);

/// Where no leader answered, nobody is kept waiting for one for so long.
constexpr std::chrono::seconds leaderless_pause{3};

std::uint64_t any_number() {
  std::random_device chance;
  return std::uint64_t{chance()} << 32U | chance();
}

}  // namespace

config_centre::config_centre(view_ptr view, const server_options& options,
                             std::shared_ptr<const config_table> table,
                             std::shared_ptr<config_polls> polls)
    : view_(std::move(view)),
      node_(options.node),
      now_ms_(options.now_ms ? options.now_ms : system_now_ms),
      memory_(options.client_memory),
      agreed_wait_(options.agreed_wait),
      table_(std::move(table)),
      polls_(std::move(polls)),
      next_request_(any_number()) {}

processors::stamp config_centre::next_stamp() {
  return {now_ms_(), next_request_++, node_};
}

void config_centre::when_current(const exchange_ptr& call, config_dialect d,
                                 std::function<void()> then) {
  if (is_current_) return then();
  view_->readiness([self = shared_from_this(), call, d,
                    then = std::move(then)](const std::vector<std::string>& reasons) {
    const bool is_behind = std::any_of(reasons.begin(), reasons.end(), [](const std::string& why) {
      return why.rfind(group_name + ":", 0) == 0;
    });
    if (is_behind || !self->table_->is_loaded()) {
      return call->respond(config_refusal(d, 503, nacos_code::server_error,
                                          "server is STARTINGnow, please try again later!"));
    }
    self->is_current_ = true;
    call->post(then);
  });
}

void config_centre::when_agreed(const exchange_ptr& call, config_dialect d,
                                std::function<void()> then) {
  // Any question will do: it is answered once this node has applied what the leader had committed.
  cfg::get any;
  any.key.config_group = any.key.data_id = "any";
  query_agreed(call, d, cfg::encode(any),
               [self = shared_from_this(), call, d, then = std::move(then)](std::string_view,
                                                                            bool is_agreed) {
                 is_agreed ? then() : self->when_current(call, d, then);
               });
}

void config_centre::when_level_known(const exchange_ptr& call,
                                     std::function<void(codec::group_level)> then) {
  const auto known = level_.load();
  if (known >= codec::group_level::second) return then(known);
  view_->status([self = shared_from_this(), call, then = std::move(then)](const node_status& node) {
    for (const auto& g : node.groups) {
      if (g.name == group_name) self->level_ = g.level;
    }
    call->post([then, level = self->level_.load()] { then(level); });
  });
}

void config_centre::get(const exchange_ptr& call, config_dialect d,
                        std::optional<consistency> wanted, const cfg::item_key& key,
                        std::function<void(const cfg::get_reply&, bool is_agreed)> then) const {
  auto found = [call, d, then = std::move(then)](std::string_view bytes, bool is_agreed) {
    const auto reply = cfg::decode_get_reply(bytes);
    reply ? then(*reply, is_agreed) : call->respond(unreadable(d, reply.error()));
  };
  if (!wanted) return query_agreed(call, d, cfg::encode(cfg::get{key}), std::move(found));
  const bool is_agreed = *wanted == consistency::linearizable;
  query_raw(
      call, d, *wanted, cfg::encode(cfg::get{key}),
      [found = std::move(found), is_agreed](std::string_view bytes) { found(bytes, is_agreed); });
}

void config_centre::propose(const exchange_ptr& call, config_dialect d, std::string command,
                            std::function<void(const cfg::write_reply&)> then) const {
  view_->group(group_name)
      .propose(raft::bytes(std::move(command)), with_trace(call),
               on_strand(
                   call,
                   [call, d, then = std::move(then)](const troupe::response& answered) {
                     const auto reply = cfg::decode_write_reply(answered.data.view());
                     reply ? then(*reply) : call->respond(unreadable(d, reply.error()));
                   },
                   [d](const error& e) { return config_failed(d, e); }));
}

void config_centre::query_raw(const exchange_ptr& call, config_dialect d, consistency wanted,
                              std::string query, std::function<void(std::string_view)> then) const {
  query_options options;
  options.consistency = wanted;
  view_->group(group_name)
      .query(raft::bytes(std::move(query)), options,
             on_strand(
                 call,
                 [then = std::move(then)](const troupe::response& answered) {
                   then(answered.data.view());
                 },
                 [d](const error& e) { return config_failed(d, e); }));
}

void config_centre::query_agreed(const exchange_ptr& call, config_dialect d, std::string query,
                                 std::function<void(std::string_view, bool)> then) const {
  const auto as_it_stands = [self = shared_from_this(), call, d, query, then] {
    self->query_raw(call, d, consistency::local, query,
                    [then](std::string_view bytes) { then(bytes, false); });
  };
  using clock = std::chrono::steady_clock;
  if (clock::now() < leaderless_until_.load()) return as_it_stands();
  auto answered = [self = shared_from_this(), call, then, as_it_stands](result r) {
    call->post([self, then, as_it_stands, r = std::move(r)] {
      if (r) return then(r->data.view(), true);
      self->leaderless_until_ = clock::now() + leaderless_pause;
      as_it_stands();
    });
  };
  view_->group(group_name)
      .query(raft::bytes(std::move(query)), {agreed_wait_, consistency::linearizable},
             std::move(answered));
}

response config_centre::unreadable(config_dialect d, const codec::decode_error& why) {
  const auto text = "cannot decode the processor's reply: " + why.what;
  return config_refusal(d, 500, nacos_code::server_error,
                        d == config_dialect::v1 ? "caused: " + text + ";" : text);
}

handler config_route(config_centre_ptr centre, config_dialect d, config_handler handle) {
  return [centre = std::move(centre), d, handle = std::move(handle)](const exchange_ptr& call,
                                                                     const std::string&) {
    const auto p = config_parameters::of(call->form(), d);
    if (!p) return call->respond(p.error());
    if (auto bad = check_config_parameters(*p, is_search(call->request(), *p))) {
      return call->respond(std::move(*bad));
    }
    handle(*centre, call, *p);
  };
}

std::shared_ptr<config_polls> add_config_routes(router& routes, const view_ptr& view,
                                                const server_options& options,
                                                boost::asio::io_context& io,
                                                const std::shared_ptr<config_table>& table,
                                                const std::shared_ptr<connected_clients>& clients) {
  config_listener_limits limits;
  // The rest of the connections stays for those who ask for something else.
  limits.listeners_max = options.connections_max - options.connections_max / 10;
  auto polls = config_polls::open(io, table, limits);
  const auto centre = std::make_shared<config_centre>(view, options, table, polls);
  add_config_item_routes(routes, centre);
  add_config_history_routes(routes, centre);
  add_config_listener_routes(routes, centre, clients);
  return polls;
}

}  // namespace troupe::http
