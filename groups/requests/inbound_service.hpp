// inbound_service: what a node does with frames from other nodes and from native clients: messages
// go to their group's actor, requests to the backend, those of one frame together; what parts of
// other nodes ask, to the same part here. Called from I/O threads; never blocks.
#pragma once

#include <atomic>
#include <functional>
#include <memory>

#include "actors/links/peer_listener.hpp"
#include "actors/published.hpp"
#include "codec/catalog.hpp"
#include "groups/requests/local_backend.hpp"
#include "groups/tables/local_groups.hpp"
#include "groups/tables/neighbours.hpp"
#include "groups/tables/node_parts.hpp"

namespace troupe::groups {

class inbound_service : public actors::peer_service {
 public:
  inbound_service(std::shared_ptr<const node_facts> facts, std::shared_ptr<local_groups> groups,
                  std::shared_ptr<local_backend> backend,
                  std::shared_ptr<actors::published<actors::snapshot_intake_actor>> intake,
                  std::shared_ptr<const neighbours> parts = nullptr)
      : facts_(std::move(facts)),
        groups_(std::move(groups)),
        backend_(std::move(backend)),
        intake_(std::move(intake)),
        parts_(std::move(parts)) {}

  [[nodiscard]] error welcome(const codec::hello& said) override;
  void refused(const codec::hello& said, const std::string& why) override;
  [[nodiscard]] std::optional<codec::lineage> cluster_id() const override;
  [[nodiscard]] bool heard(const codec::hello& from) override;
  void filter(const codec::hello& from, std::vector<codec::group_message>& arrived) override;
  void messages(std::vector<codec::group_message> arrived) override;
  void requests(std::vector<codec::request> arrived,
                const std::shared_ptr<actors::reply_sink>& sink) override;
  void closed(std::uint64_t connection) override { backend_->waits()->close(connection); }
  /// From now on, with an error on which others ask another node; messages still pass.
  void refuse_requests() { is_closed_ = true; }

  /// Code ok if the user may send this request.
  using request_check = std::function<error(const std::string& user, const codec::request& r)>;
  /// Checks each request of a native client. Call it before any client can be admitted.
  void check_client_requests(request_check check) { check_ = std::move(check); }

  using reply_filter =
      std::function<completion(const std::string& user, const codec::request& r, completion done)>;
  /// Each reply to a permitted request of a native client passes the completion that `filter`
  /// returns. Call it before any client can be admitted.
  void filter_client_replies(reply_filter filter) { filter_ = std::move(filter); }

  using catalog_handler = std::function<void(codec::catalog_request request,
                                             std::chrono::milliseconds timeout, completion done)>;
  /// Takes the requests to codec::catalog_name. Call it before any client can be admitted.
  void serve_catalog(catalog_handler handler) { catalog_ = std::move(handler); }

 private:
  void ask_catalog(const codec::request& r, completion done) const;
  void note(rejection rejected) const;
  void dispatch(codec::request&& r, request_origin origin, completion done);
  void cancel_wait(const codec::request& r, std::uint64_t connection) const;
  void take_snapshot_part(const codec::request& r, completion done);

  std::shared_ptr<const node_facts> facts_;
  std::shared_ptr<local_groups> groups_;
  std::shared_ptr<local_backend> backend_;
  std::shared_ptr<actors::published<actors::snapshot_intake_actor>> intake_;
  std::atomic<bool> is_closed_{false};
  std::shared_ptr<const neighbours> parts_;  ///< null: other nodes ask none
  request_check check_;
  reply_filter filter_;
  catalog_handler catalog_;
};

}  // namespace troupe::groups
