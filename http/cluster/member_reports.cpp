#include "http/cluster/member_reports.hpp"

#include <algorithm>
#include <boost/asio/post.hpp>

#include "http/cluster/cluster_members.hpp"
#include "http/cluster/server_client.hpp"
#include "http/dialect/nacos_version.hpp"
#include "http/wire/json_answer.hpp"
#include "processors/configuration.hpp"

namespace troupe::http {

namespace {

constexpr const char* report_target = "/nacos/v1/core/cluster/report";
/// Between the announcements of a new node during its first interval.
constexpr std::chrono::milliseconds announcement_pause{50};

bool is_member(const node_status& status, raft::node_id node) {
  return std::any_of(status.members.begin(), status.members.end(),
                     [node](const node_address& m) { return m.id == node; });
}

}  // namespace

std::shared_ptr<member_reports> member_reports::open(boost::asio::io_context& io,
                                                     std::shared_ptr<cluster_view> view,
                                                     std::shared_ptr<server_directory> servers,
                                                     member_report_options options) {
  std::shared_ptr<member_reports> made(
      new member_reports(io, std::move(view), std::move(servers), std::move(options)));
  const auto first_turn = std::chrono::steady_clock::now() + made->options_.interval;
  // Until the address is known, other nodes leave this one out when they collect clients.
  const auto announce_early = [made, first_turn](const auto& again) -> void {
    if (made->stopped_) return;
    if (made->servers_->find(made->options_.node) ||
        std::chrono::steady_clock::now() >= first_turn) {
      return made->wait();
    }
    made->announce();
    made->timer_.expires_after(announcement_pause);
    made->timer_.async_wait([again](boost::system::error_code) { again(again); });
  };
  boost::asio::post(made->strand_, [announce_early] { announce_early(announce_early); });
  return made;
}

member_reports::member_reports(boost::asio::io_context& io, std::shared_ptr<cluster_view> view,
                               std::shared_ptr<server_directory> servers,
                               member_report_options options)
    : io_(io),
      names_(io, {}),
      view_(std::move(view)),
      servers_(std::move(servers)),
      options_(std::move(options)),
      strand_(io.get_executor()),
      timer_(strand_) {}

void member_reports::stop() {
  boost::asio::post(strand_, [self = shared_from_this()] {
    self->stopped_ = true;
    self->timer_.cancel();
  });
}

void member_reports::wait() {
  if (stopped_) return;
  timer_.expires_after(options_.interval);
  timer_.async_wait([self = shared_from_this()](boost::system::error_code failure) {
    if (!failure && !self->stopped_) self->turn();
  });
}

void member_reports::turn() {
  announce();
  view_->brief_status([self = shared_from_this()](node_status status) {
    boost::asio::post(self->strand_, [self, status = std::move(status)] { self->report(status); });
  });
}

void member_reports::announce() {
  if (!servers_->is_loaded()) return;
  const auto known = servers_->find(options_.node);
  if (known && known->address == options_.http_address && known->version == nacos_version) return;
  const processors::servers::announcement a{options_.node, options_.http_address, nacos_version};
  // Whether it was taken shows in the directory: the next turn looks there.
  view_->group(std::string(processors::configuration::group_name))
      .propose(raft::bytes(processors::servers::encode(a)), {}, [](const result&) {});
}

void member_reports::report(const node_status& status) {
  if (stopped_) return;
  std::vector<known_server> others;
  for (auto& s : servers_->all()) {
    if (s.node != options_.node && is_member(status, s.node)) others.push_back(std::move(s));
  }
  if (others.empty()) return wait();
  // Round and round by node id.
  const auto next = std::find_if(others.begin(), others.end(),
                                 [this](const known_server& s) { return last_ < s.node; });
  const auto& server = next == others.end() ? others.front() : *next;
  last_ = server.node;
  // The receiver judges the state by itself, and readiness would ask every group.
  const own_view own{status, true, options_.now_ms(), options_.http_address,
                     options_.connections ? std::optional(options_.connections()) : std::nullopt};
  report_to(server, json_answer(self_of(own, *servers_).describe()).body);
}

void member_reports::report_to(const known_server& server, std::string body) {
  outgoing_request r{server.address, report_target, {}, std::move(body), options_.tls};
  if (!options_.identity.first.empty() && options_.is_connected(server.node)) {
    r.headers.push_back(options_.identity);
  }
  post_json(io_, names_, std::move(r), options_.patience,
            [self = shared_from_this(), node = server.node](const incoming_answer& a) {
              if (a.what == incoming_answer::outcome::answered && a.status == 200) {
                self->servers_->reached(node, self->options_.now_ms());
              } else {
                self->servers_->missed(node, a.what == incoming_answer::outcome::refused);
              }
              boost::asio::post(self->strand_, [self] { self->wait(); });
            });
}

}  // namespace troupe::http
