#include "node/node_protection.hpp"

#include <algorithm>
#include <array>
#include <utility>

#include "actors/logging.hpp"
#include "cluster/founding/sealed_file.hpp"
#include "codec/cluster_name.hpp"
#include "codec/feature.hpp"
#include "codec/group_name.hpp"
#include "persistence/remedy.hpp"
#include "persistence/wording.hpp"

namespace troupe::groups {
namespace {

constexpr const char* protection_file = "protection";

// The bits of the record. On disk: do not change.
constexpr unsigned had_auth = 1;
constexpr unsigned had_client_check = 2;
constexpr unsigned had_tls = 4;
constexpr unsigned had_all_proofs = 8;

struct protection_kind {
  unsigned bit;
  const char* name;
  const char* setting;
  const char* off_flag;
  const char* option;
  const char* off_option;
  std::string_view demand;  ///< how a peer's rejection begins; empty: peers do not check it

  [[nodiscard]] std::string fix() const {
    return persistence::worded(std::string("start the node with --") + setting +
                                   " and the related settings, or turn it off with " + off_flag,
                               std::string("set node_options::") + option +
                                   ", or turn it off with node_options::turned_off." + off_option);
  }
};

constexpr std::array<protection_kind, 3> protection_kinds{{
    {had_auth, "authentication", "auth", "--auth=false", "identity_secret", "auth",
     actors::proof_demand},
    {had_client_check, "authentication of native clients", "auth-clients", "--auth-clients=false",
     "check_client", "auth_clients", ""},
    {had_tls, "TLS", "tls-certificate", "--tls-mode off", "tls", "tls", actors::tls_demand},
}};

std::uint8_t protection_bits(bool auth, bool client_check, bool tls) {
  return static_cast<std::uint8_t>((auth ? had_auth : 0U) | (client_check ? had_client_check : 0U) |
                                   (tls ? had_tls : 0U));
}

raft::expected<std::optional<unsigned>, codec::decode_error> decode_protection(
    std::string_view body) {
  if (body.size() != 1) return raft::unexpected(codec::decode_error{"must have one byte"});
  return std::optional<unsigned>(static_cast<unsigned char>(body.front()));
}

persistence::status write_protection(const std::string& path, unsigned record) {
  return write_sealed(path, protection_file, std::string(1, static_cast<char>(record)));
}

}  // namespace

node_protection::node_protection(const node_options& options,
                                 std::shared_ptr<const peer_table> nodes, background run)
    : self_(options.id),
      cluster_(codec::full_cluster_name(options.cluster, options.variant)),
      path_(options.data_directory + "/" + protection_file),
      present_(protection_bits(!options.identity_secret.empty() && !options.turned_off.auth,
                               static_cast<bool>(options.check_client), options.tls != nullptr)),
      turned_off_(protection_bits(options.turned_off.auth, options.turned_off.auth_clients,
                                  options.turned_off.tls)),
      nodes_(std::move(nodes)),
      run_(std::move(run)),
      secrets_{options.identity_secret, options.previous_identity_secret} {
  std::erase(secrets_, std::string());
}

std::optional<start_failure> node_protection::open(bool has_history) {
  // Neither can happen to a server, whose flags imply each other.
  const unsigned decided = present_ | turned_off_;
  if (!secrets_.empty() && (decided & had_auth) == 0) {
    return start_failure{"auth",
                         "node_options::previous_identity_secret is set, but "
                         "node_options::identity_secret is not; set both or neither"};
  }
  if ((present_ & had_auth) != 0 && (decided & had_client_check) == 0) {
    return start_failure{"auth-clients",
                         "node_options::identity_secret leaves clients unchecked; set "
                         "node_options::check_client, or node_options::turned_off.auth_clients"};
  }
  const auto stored =
      read_sealed(path_, protection_file, decode_protection,
                  "check the settings for authentication and TLS, then remove it and restart");
  if (!stored) return start_failure{"data-dir", stored.error()};
  // Without a record, nothing shows that the cluster has ever been open.
  const unsigned had = stored->value_or(had_all_proofs);
  for (const auto& kind : protection_kinds) {
    if ((had & ~decided & kind.bit) == 0) continue;
    return start_failure{kind.setting, "is not set, but " + persistence::parent_of(path_) +
                                           " has been protected by " + kind.name + "; " +
                                           kind.fix()};
  }
  // Only a cluster that has run without the secret can have members that do not have it yet.
  demands_proof_ = (present_ & had_auth) != 0 &&
                   ((had & had_all_proofs) != 0 || !has_history || have_all_proved());
  const unsigned record = present_ | (demands_proof_ ? had_all_proofs : 0U);
  if (record == *stored) return std::nullopt;
  if (const auto written = write_protection(path_, record); !written.ok()) {
    return start_failure{"data-dir", persistence::with_remedy(written)};
  }
  for (const auto& kind : protection_kinds) {
    if ((had & ~record & kind.bit) != 0) actors::log_warning("{} is turned off", kind.name);
  }
  return std::nullopt;
}

bool node_protection::have_all_proved() const {
  const auto members = nodes_->remembered();
  const auto reaches = nodes_->reaches(peer_table::clock::now());
  const std::lock_guard lock(guard_);
  std::size_t proved = 1;  // this node
  std::size_t down = 0;
  for (const auto& [id, known] : members) {
    // A node that is only listed in the options has never taken part.
    if (id == self_ || known.removed || (known.birth == 0 && known.added == 0)) continue;
    if (proved_.contains(id)) {
      ++proved;
      continue;
    }
    const auto found = reaches.find(id);
    if (found == reaches.end() || found->second != reach::unreachable) return false;
    ++down;
  }
  // A member that is down must not keep a protected majority open.
  return proved > down;
}

void node_protection::review() {
  if ((present_ & had_auth) == 0 || demands_proof_ || !have_all_proved()) return;
  if (demands_proof_.exchange(true)) return;
  run_([path = path_, record = present_ | had_all_proofs] {
    const auto written = write_protection(path, record);
    if (!written.ok()) {
      return actors::log_warning("cannot record the protection: {}", written.message());
    }
    actors::log_info("all running nodes have proved the identity secret, so it is now required");
  });
}

void node_protection::proved(raft::node_id peer, codec::group_level its_cluster_level) {
  {
    const std::lock_guard lock(guard_);
    proved_.insert(peer);
    peers_level_ = std::max(peers_level_, its_cluster_level);
  }
  review();
}

/// An empty node can forward requests before its own groups have reached the cluster's level.
codec::group_level node_protection::cluster_level() const {
  const auto own = nodes_->agreed();
  const std::lock_guard lock(guard_);
  return std::max(own, peers_level_);
}

bool node_protection::accepts(actors::proof_result result) const {
  if (result == actors::proof_result::given || !demands_proof_) return true;
  // Until then a node may be rolled back to a release without proofs.
  return result == actors::proof_result::unsupported &&
         !supports(cluster_level(), codec::feature::recorded_protection);
}

std::optional<std::string> node_protection::rejected_by(raft::node_id peer,
                                                        const codec::hello_reply& response) {
  const auto is_demanded = [&](const protection_kind& kind) {
    return ((present_ | turned_off_) & kind.bit) == 0 && !kind.demand.empty() &&
           response.message.starts_with(kind.demand);
  };
  const auto* const missing = std::ranges::find_if(protection_kinds, is_demanded);
  const bool is_empty = nodes_->cluster_id().is_none();
  auto other_voters = nodes_->configuration_of(codec::directory_group).voters;
  std::erase(other_voters, self_);
  const std::lock_guard lock(guard_);
  if (missing == protection_kinds.end() || response.cluster != cluster_) {
    demanding_.erase(peer);
    return std::nullopt;
  }
  demanding_.insert(peer);
  // A minority that was protected too early must not stop a running cluster, nor must new nodes.
  const auto rejecting = static_cast<std::size_t>(
      std::ranges::count_if(other_voters, [this](auto id) { return demanding_.contains(id); }));
  if (!is_empty && rejecting * 2 <= other_voters.size()) return std::nullopt;
  return "node " + to_string(peer) + " requires " + missing->name + "; " + missing->fix();
}

void node_protection::accepted_by(raft::node_id peer) {
  const std::lock_guard lock(guard_);
  demanding_.erase(peer);
}

}  // namespace troupe::groups
