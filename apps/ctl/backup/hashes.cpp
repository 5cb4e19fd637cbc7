#include "apps/ctl/backup/hashes.hpp"

#include <algorithm>
#include <cstdlib>
#include <map>
#include <optional>
#include <span>
#include <thread>
#include <utility>

#include "apps/ctl/backup/file.hpp"
#include "backup/rules/backup_contents.hpp"
#include "codec/bounded_json.hpp"
#include "codec/short_listing.hpp"
#include "codec/unnamed_group.hpp"

namespace troupe::apps {
namespace {

/// A node gets one more --timeout for each such number of bytes.
constexpr std::uint64_t hashed_bytes_per_timeout = 32U << 20U;
/// A node's snapshots wait while it hashes a batch.
constexpr std::uint64_t batch_records_max = 100'000;
/// Replicas converge quickly unless clients are writing.
constexpr std::chrono::milliseconds compare_timeout{5'000};
constexpr std::chrono::milliseconds compare_pause{200};

struct replica_hash {
  std::string endpoint;
  std::string found{};  ///< empty until the replica has responded
  std::uint64_t index = 0;
  bool is_absent = false;  ///< the group is placed on other nodes, or was removed
};

struct compared_group {
  std::string name;
  std::string wanted;
  std::vector<replica_hash> replicas{};
  std::uint64_t verified_at = 0;  ///< by the restoring node; 0 if unknown
  bool is_left_out = false;
  bool is_of_kind = false;
  std::uint64_t records = 0;
  bool has_kept_accounts = false;

  [[nodiscard]] bool is_right(const replica_hash& r) const {
    const auto contradicts = [&r](const replica_hash& other) {
      return other.index == r.index && other.found != r.found;
    };
    const bool may_differ = has_kept_accounts ? r.index >= verified_at : r.index > verified_at;
    return r.found == wanted || (verified_at > 0 && may_differ &&
                                 std::none_of(replicas.begin(), replicas.end(), contradicts));
  }
  [[nodiscard]] bool is_right() const {
    return all_replicas([this](const auto& r) { return is_right(r); });
  }
  [[nodiscard]] bool is_unchanged() const {
    return all_replicas([this](const auto& r) { return r.found == wanted; });
  }
  /// Retrying would prove no more: the changed replicas were compared at the same index.
  [[nodiscard]] bool is_settled() const {
    const auto is_level = [this](const auto& r) { return r.index == replicas.front().index; };
    return is_unchanged() || (is_right() && all_replicas(is_level));
  }
  template <class Condition>
  [[nodiscard]] bool all_replicas(const Condition& holds) const {
    return is_left_out || std::all_of(replicas.begin(), replicas.end(), holds);
  }
};

struct hash_batch {
  std::set<std::string> names{};
  nlohmann::json found{};
  bool has_failed = false;
};

std::chrono::milliseconds time_to_hash(const session& s, std::uint64_t backup_bytes) {
  return static_cast<std::int64_t>(1 + (backup_bytes / hashed_bytes_per_timeout)) *
         s.client.timeout();
}

/// Index, term and hash of the group.
raft::expected<nlohmann::json, failure> content_at(const session& s, const std::string& endpoint,
                                                   const std::string& group,
                                                   std::uint64_t backup_bytes) {
  const http_request request{"GET", group_target(group) + "/content", {}, {}};
  const auto answer = s.client.ask(endpoint, request, time_to_hash(s, backup_bytes));
  if (!answer) return raft::unexpected(answer.error());
  auto body = read_json<nlohmann::json>(answer->body).value;
  if (answer->status != 200 || !body.contains("hash")) {
    return raft::unexpected(failure_of(request, *answer));
  }
  return body;
}

class hash_comparison {
 public:
  hash_comparison(const session& s, const completed_restore& restore)
      : session_(s), restore_(restore) {
    for (const auto& each : restore.groups) add(each);
  }

  /// Requests every hash that has not matched yet. An endpoint that fails is skipped afterwards.
  void ask() {
    failed_.clear();
    if (restore_.may_differ_in_groups) ask_restoring_node();
    progress_line line;
    bool differs = false;
    batches_.clear();
    for (std::size_t done = 0; auto& group : groups_) {
      line.show(done++, groups_.size(), "comparing " + group.name);
      if (group.is_settled()) continue;
      for (auto& replica : group.replicas) {
        // Once a group has changed, its replicas are compared with each other.
        if (replica.found != group.wanted || group.verified_at > 0) ask(group, replica);
        differs = differs || (!replica.found.empty() && replica.found != group.wanted);
      }
      std::erase_if(group.replicas, std::mem_fn(&replica_hash::is_absent));
    }
    if (differs) ask_restoring_node();
    if (new_shards_.empty() || std::exchange(has_new_shards_, true)) return;
    std::erase_if(groups_, [this](const auto& g) { return has_shard_of(new_shards_, g.name); });
    for (const auto& shard : new_shards_) add(shard).verified_at = shard.group.index.value();
    line.clear();
    ask();
  }

  [[nodiscard]] bool is_settled() const {
    return std::all_of(groups_.begin(), groups_.end(), std::mem_fn(&compared_group::is_settled));
  }

  [[nodiscard]] restore_check result() const {
    restore_check check;
    check.new_shards = new_shards_;
    check.failed = not_restored_;
    check.warned = warned_;
    // Only the restoring node knows which groups of kinds have failed.
    bool is_right = knows_indexes_ || std::ranges::none_of(groups_, &compared_group::is_of_kind);
    std::vector<std::string> elsewhere;
    for (const auto& group : groups_) {
      is_right = is_right && group.is_right();
      if (!group.is_left_out && group.replicas.empty()) elsewhere.push_back(group.name);
      if (group.is_left_out) check.left_out.push_back(group.name);
      if (group.has_kept_accounts) {
        check.has_kept_accounts = true;
      } else if (group.is_right() && !group.is_unchanged()) {
        check.written.push_back(group.name);
      }
    }
    codec::short_listing listing;
    for (const auto& name : elsewhere) {
      if (!listing.shows(name)) continue;
      print_warning("group " + name + " was not compared: no endpoint has a replica of it");
    }
    for (const auto& rest : listing.omissions()) print_warning("nor were " + rest);
    if (is_right) return check;
    warn();
    check.verified =
        backup_fails(exit_outcome_unknown, "the backup is restored, but not verified. " + advice());
    return check;
  }

  [[nodiscard]] bool was_refused() const {
    return std::any_of(failed_.begin(), failed_.end(),
                       [](const auto& each) { return each.second.exit_code == exit_refused; });
  }

 private:
  compared_group& add(const saved_group& saved) {
    auto& group = groups_.emplace_back(compared_group{saved.group.name, hash_text(saved.hash)});
    group.is_of_kind = saved.is_of_kind;
    group.records = saved.records;
    for (const auto& endpoint : session_.client.endpoints()) group.replicas.push_back({endpoint});
    return group;
  }

  /// Asks for the following groups of kinds with it. None if that fails.
  std::optional<raft::expected<nlohmann::json, failure>> from_batch(const compared_group& group,
                                                                    const std::string& endpoint) {
    auto& batch = batches_[endpoint];
    if (!batch.has_failed && !batch.names.contains(group.name)) {
      batch = {};
      std::uint64_t records = 0;
      for (const auto& next : std::span(groups_).subspan(&group - groups_.data())) {
        if (batch.names.size() == groups::groups_per_batch || records > batch_records_max) break;
        if (!next.is_of_kind || (&next != &group && next.is_settled())) continue;
        batch.names.insert(next.name);
        records += next.records;
      }
      const auto body = nlohmann::json{{"groups", batch.names}}.dump();
      const auto answer = session_.client.ask(
          endpoint, {"POST", "/admin/v1/contents", body, {{"Content-Type", "application/json"}}},
          time_to_hash(session_, restore_.backup_bytes));
      if (answer) batch.found = read_json<nlohmann::json>(answer->body).value;
      batch.has_failed = !batch.found.contains("groups");  // the request for one names an error
    }
    if (batch.has_failed) return std::nullopt;
    auto found = batch.found.at("groups").value(group.name, nlohmann::json());
    if (found.contains("hash")) return found;
    if (!found.is_null()) return std::nullopt;
    return raft::unexpected<failure>({exit_refused, {}, false, "unknown_group"});
  }

  void ask(const compared_group& group, replica_hash& replica) {
    if (failed_.contains(replica.endpoint)) return;
    const auto batched = group.is_of_kind ? from_batch(group, replica.endpoint) : std::nullopt;
    const auto content =
        batched ? *batched
                : content_at(session_, replica.endpoint, group.name, restore_.backup_bytes);
    if (!content && content.error().code == "unknown_group") {
      ask_restoring_node();
      replica.is_absent = is_placed_ || group.is_of_kind;
      if (replica.is_absent) return;
    }
    if (!content) {
      failed_.emplace(replica.endpoint, content.error());
      return;
    }
    replica.found = cell(content->at("hash"));
    replica.index = content->value("index", std::uint64_t{0});
  }

  /// Finds out which groups it restored, under which names, and at which index it verified them.
  void ask_restoring_node() {
    if (knows_indexes_) return;
    const auto last = ask_for_json(session_, restore_.endpoint, "/admin/v1/restore");
    if (!last.contains("verified") || last.at("backup") != restore_.backup) return;
    knows_indexes_ = true;
    is_placed_ = last.value("placed", false);
    for (const auto& each : last.value("failed", nlohmann::json::array())) {
      not_restored_[cell(each.at("group"))] = cell(each.at("message"));
    }
    warned_ = last.value("warned", warned_);
    std::map<raft::group_id, const nlohmann::json*> verified;
    for (const auto& each : last.at("verified")) {
      verified.emplace(codec::stored_id_of(cell(each.at("group"))), &each);
    }
    for (const auto& each : last.value("new_shards", nlohmann::json::array())) {
      const auto name = cell(each.at("group"));
      const auto found = verified.find(codec::stored_id_of(name));
      if (found == verified.end()) continue;
      const raft::log_index index{found->second->at("index").get<std::uint64_t>()};
      new_shards_.push_back({{name, index, {}},
                             each.at("records").get<std::uint64_t>(),
                             std::strtoull(cell(each.at("hash")).c_str(), nullptr, 16)});
    }
    for (auto& group : groups_) {
      const auto found = verified.find(codec::stored_id_of(group.name));
      group.is_left_out = found == verified.end();
      if (group.is_left_out) continue;
      group.name = cell(found->second->at("group"));
      group.verified_at = found->second->at("index").get<std::uint64_t>();
      group.has_kept_accounts = group.name == last.value("with_kept_accounts", "");
    }
  }

  void warn() const {
    for (const auto& [endpoint, why] : failed_) {
      print_warning(endpoint + " was not compared: " + why.message);
    }
    codec::short_listing listing;
    for (const auto& group : groups_) {
      for (const auto& replica : group.replicas) {
        if (replica.found.empty() || group.is_right(replica)) continue;
        if (group.is_of_kind && !listing.shows(group.name)) continue;
        print_warning("group " + group.name + " has the hash " + replica.found + " at " +
                      replica.endpoint + ", not " + group.wanted);
      }
    }
    for (const auto& rest : listing.omissions()) print_warning("and so have " + rest);
  }

  [[nodiscard]] std::string advice() const {
    if (failed_.empty() && knows_indexes_) {
      return "A replica is behind or differs from the others. Repeat the command to compare again, "
             "and if it still differs, with --replace";
    }
    if (failed_.empty() && std::ranges::none_of(groups_, &compared_group::is_of_kind)) {
      return "A hash may differ only if clients or health checks have written to its group since. "
             "If none has, repeat the command with --replace";
    }
    return std::string("To compare again, repeat the command without --replace, ") +
           (was_refused()
                ? "with --user and the password of an administrator in the backup"
                : "with only running nodes in --endpoints; slow ones need a longer --timeout");
  }

  const session& session_;
  const completed_restore& restore_;
  std::vector<compared_group> groups_;
  std::vector<saved_group> new_shards_;
  bool has_new_shards_ = false;  ///< they are in `groups_`
  bool knows_indexes_ = false;
  bool is_placed_ = false;
  std::map<std::string, std::string> not_restored_;
  std::set<std::string> warned_;
  // By endpoint.
  std::map<std::string, failure> failed_;
  std::map<std::string, hash_batch> batches_;
};

}  // namespace

bool has_shard_of(const std::vector<saved_group>& groups, std::string_view group) {
  return std::ranges::any_of(groups, [&](const auto& each) {
    return codec::app_of_shard(each.group.name) == codec::app_of_shard(group);
  });
}

restore_check verify_restored(const session& s, completed_restore restore,
                              const std::function<void()>& log_in) {
  // Small groups first: health checks may change one while a large one is read.
  std::sort(restore.groups.begin(), restore.groups.end(),
            [](const auto& a, const auto& b) { return a.records < b.records; });
  hash_comparison hashes(s, restore);
  hashes.ask();
  const auto end = cluster_client::clock::now() + std::min(compare_timeout, s.client.timeout());
  while (!hashes.is_settled() && cluster_client::clock::now() < end) {
    std::this_thread::sleep_for(compare_pause);
    if (hashes.was_refused()) log_in();
    hashes.ask();
  }
  return hashes.result();
}

}  // namespace troupe::apps
