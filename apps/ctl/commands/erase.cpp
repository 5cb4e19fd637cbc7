// troupectl erase: removes deleted data from the files of all nodes. docs/how-to/erase.md.
//
// The key-value store drops its events, and every replica applies its leader's log, so that it has
// every acknowledged deletion. Then each node erases its files (backup/node_erasure.hpp). No
// progress is stored: each step is an ordinary compaction, so a crash loses nothing.
#include <thread>

#include "apps/ctl/backup/replica_barrier.hpp"
#include "apps/ctl/backup_report.hpp"
#include "apps/ctl/discovery.hpp"
#include "server/options_values.hpp"

namespace troupe::apps {
namespace {

struct erase_arguments {
  std::string wait = "5min";
};

parsed<std::uint64_t> parse_erase_wait(const std::string& text) {
  auto ms = parse_quantity(text, unit::milliseconds, 1'000, 86'400'000);
  if (ms && text.find_first_not_of("0123456789. ") != std::string::npos) return ms;
  return raft::unexpected<std::string>("must be from 1s to 24h, with a unit: 90s, 5min");
}

class cluster_erasure {
 public:
  cluster_erasure(session& s, std::chrono::milliseconds wait)
      : session_(s), wait_(wait), nodes_(discover_nodes(s.client)) {}

  outcome carry_out() {
    auto done = check_nodes();
    if (done) done = forget_key_events();
    if (done) done = await_replicas();
    // All nodes prepare first, or one could send its old log to a new replica on a finished node.
    // They rewrite one at a time, so that every quorum has a disk that is not busy.
    for (const std::string phase : {"prepare", "rewrite"}) {
      for (std::size_t i = 0; done && i < nodes_.size(); ++i) {
        line_.show(i, nodes_.size(), "node " + std::to_string(nodes_[i].id) + ": " + phase);
        done = run_on(nodes_[i], phase);
      }
    }
    line_.clear();
    if (!done) return done;
    if (ids_of(discover_nodes(session_.client)) != ids_of(nodes_)) {
      return raft::unexpected<failure>({exit_refused, "the members changed meanwhile"});
    }
    return report(session_, {{"erased", true}, {"nodes", ids_of(nodes_)}},
                  "deleted data is erased from the files of all nodes\n"
                  "stored responses stay until they expire, by default for up to 48 hours");
  }

 private:
  static constexpr std::chrono::milliseconds poll_interval{200};

  static std::vector<std::uint64_t> ids_of(const std::vector<discovered_node>& nodes) {
    std::vector<std::uint64_t> ids;
    ids.reserve(nodes.size());
    for (const auto& node : nodes) ids.push_back(node.id);
    return ids;
  }

  static raft::unexpected<failure> failure_on(const discovered_node& node, failure why) {
    why.message.insert(0, "node " + std::to_string(node.id) + ": ");
    return raft::unexpected(std::move(why));
  }

  [[nodiscard]] raft::expected<nlohmann::json, failure> ask(const discovered_node& node,
                                                            const http_request& request) const {
    const auto answer = session_.client.ask(node.endpoint, request);
    if (!answer) return failure_on(node, answer.error());
    if (answer->status != 200) return failure_on(node, failure_of(request, *answer));
    return nlohmann::json::parse(answer->body);
  }

  outcome check_nodes() {
    const auto listing = groups_of_a_member(session_);
    if (!listing) return raft::unexpected(listing.error());
    if (nodes_.empty()) return raft::unexpected<failure>({exit_unreachable, "no node responds"});
    for (const auto& node : nodes_) {
      if (!node.endpoint.empty()) continue;
      return failure_on(node, {exit_unreachable, node.problem + "; every node must respond"});
    }
    return {};
  }

  /// The events for watches have the values of deleted keys.
  outcome forget_key_events() {
    const auto forget = [this](const std::string& before) {
      return send_for_json(session_,
                           {"POST", "/admin/v1/kv/forget-events?before=" + before, {}, {}});
    };
    const auto now = forget("0");
    if (!now) return raft::unexpected(now.error());
    std::this_thread::sleep_for(std::chrono::seconds{1});  // for watchers to read up to there
    for (;;) {
      const auto done = forget(cell(now->at("next_event")));
      if (!done) return raft::unexpected(done.error());
      if (done->at("has_more") == false) return {};
    }
  }

  outcome await_replicas() {
    const auto end = cluster_client::clock::now() + wait_;
    for (replica_barrier barrier;; std::this_thread::sleep_for(poll_interval)) {
      std::vector<group_listing> listings;
      for (const auto& node : nodes_) {
        auto body = ask(node, {"GET", "/admin/v1/groups", {}, {}});
        if (!body) return raft::unexpected(body.error());
        listings.push_back({node.endpoint, *std::move(body)});
      }
      const auto obstacle = barrier.obstacle(listings);
      if (obstacle.empty()) return {};
      if (cluster_client::clock::now() > end) {
        return raft::unexpected<failure>({exit_refused, obstacle + "; see troupectl doctor"});
      }
      line_.show(0, 0, obstacle);
    }
  }

  [[nodiscard]] outcome run_on(const discovered_node& node, const std::string& phase) const {
    const std::string path = "/admin/v1/erasure";
    const auto query = "?phase=" + phase + "&wait_ms=" + std::to_string(wait_.count());
    const auto begun = ask(node, {"POST", path + query, {}, {}});
    if (!begun) return raft::unexpected(begun.error());
    for (;; std::this_thread::sleep_for(poll_interval)) {
      const auto now = ask(node, {"GET", path, {}, {}});
      if (!now) return raft::unexpected(now.error());
      if (now->at("id") != begun->at("id")) {
        return failure_on(node, {exit_refused, "it has restarted, or begun another erasure"});
      }
      if (now->at("running") == true) continue;
      const auto why = cell(now->at("failure"));
      return why.empty() ? outcome() : failure_on(node, {exit_refused, why});
    }
  }

  session& session_;
  std::chrono::milliseconds wait_;
  std::vector<discovered_node> nodes_;
  progress_line line_;
};

outcome erase_deleted_data(session& s, const erase_arguments& given) {
  const std::chrono::milliseconds wait(*parse_erase_wait(given.wait));
  const auto done = cluster_erasure(s, wait).carry_out();
  if (done) return {};
  auto why = done.error();
  why.message.insert(0, "the erasure is incomplete: ");
  return raft::unexpected(std::move(why));
}

}  // namespace

void add_erase_command(CLI::App& app, command& selected) {
  const auto [erase, given] =
      add_command(app, "erase", "remove data that is already deleted from the files of all nodes",
                  selected, erase_deleted_data);
  erase
      ->add_option("--wait", given->wait, "wait this long for replicas and backups (default: 5min)")
      ->check([](const std::string& text) {
        const auto ms = parse_erase_wait(text);
        return ms ? std::string() : ms.error();
      });
  erase->footer(
      "Rewrites the Raft log and the state of each node in turn, while the cluster serves.\n"
      "Key watches that are over a second behind get cursor_expired. Backups are not changed.");
}

}  // namespace troupe::apps
