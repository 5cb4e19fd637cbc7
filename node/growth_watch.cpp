#include "node/growth_watch.hpp"

#include <filesystem>
#include <ranges>
#include <set>
#include <utility>

#include "actors/logging.hpp"
#include "codec/feature.hpp"
#include "persistence/big_endian.hpp"
#include "persistence/database/cluster_records.hpp"
#include "persistence/database/state_keys.hpp"
#include "persistence/durable_file.hpp"
#include "persistence/sealed_record.hpp"

namespace troupe::groups {
namespace {

/// The request is the sender's id(8), and group(8) bytes(8) for each group that it has stopped.
/// That replaces its earlier stops for 5 s. It is sent every second while there are any.
constexpr const char* growth_part = "#growth";
/// The sealed file has group(8) bytes(8) for each group that has grown. The bytes are whole MiB,
/// plus 1 if the group is stopped. If it is missing or corrupt, growth counts from zero.
constexpr const char* growth_key = "growth";
constexpr std::size_t growth_field_bytes = sizeof(std::uint64_t);
/// A node adds its groups after it has started, so until then a missing one has not left.
constexpr std::chrono::minutes adding_groups_time{1};

bool holds_processor_data(const node_parts& node, raft::group_id group) {
  const auto pinned = node.states->pin(group);
  if (!pinned) return false;
  static constexpr auto space = static_cast<char>(persistence::state_space::data);
  bool has_data = false;
  pinned->records->scan({&space, 1}, {}, [&](std::string_view key, std::string_view value) {
    has_data = !persistence::tells_of_cluster(group, {space, key.substr(1), value});
    return !has_data;
  });
  return has_data;
}

/// A tenant is a kind's group, an app, or a fixed group that is in use.
bool has_several_tenants(const node_parts& node) {
  std::set<std::string> tenants;
  for (const auto& entry : node.groups->all()) {
    if (entry->name() == codec::directory_group_name) continue;
    if (entry->is_shard()) {
      tenants.insert(entry->is_of_kind() ? entry->name() : entry->app());
    } else if (holds_processor_data(node, entry->id())) {
      tenants.insert(entry->name());
    }
    if (tenants.size() > 1) return true;
  }
  return false;
}

}  // namespace

std::string encode_growth(const actors::growth_table::bytes_by_group& groups) {
  std::string bytes;
  for (const auto& [group, grown] : groups) {
    persistence::append_big_endian(bytes, group.value());
    persistence::append_big_endian(bytes, grown);
  }
  return bytes;
}

std::optional<actors::growth_table::bytes_by_group> decode_growth(std::string_view bytes) {
  if (bytes.size() % (2 * growth_field_bytes) != 0) return std::nullopt;
  actors::growth_table::bytes_by_group groups;
  for (; !bytes.empty(); bytes.remove_prefix(2 * growth_field_bytes)) {
    groups.emplace(persistence::read_big_endian<std::uint64_t>(bytes),
                   persistence::read_big_endian<std::uint64_t>(bytes, growth_field_bytes));
  }
  return groups;
}

growth_watch::growth_watch(caf::actor_system& system, node_parts node,
                           std::shared_ptr<neighbours> others, std::string path)
    : node_(std::move(node)),
      others_(std::move(others)),
      path_(std::move(path)),
      started_at_(system.clock().now()) {
  // Without the file, each group only gets a new allowance.
  if (const auto stored = persistence::read_file(path_)) {
    saved_ = persistence::unseal(growth_key, *stored).value_or("");
  }
  if (const auto grown = decode_growth(saved_)) node_.room->growth.restore(*grown);
  if (saved_.empty()) started_at_ -= adding_groups_time;  // no row is older than its group's entry

  others_->serve(growth_part, [room = node_.room, &system](const raft::bytes& sent,
                                                           const completion& done) {
    const auto bytes = sent.view();
    const auto stopped = bytes.size() < growth_field_bytes
                             ? std::nullopt
                             : decode_growth(bytes.substr(growth_field_bytes));
    if (!stopped) {
      return done(raft::unexpected(error{error_code::invalid_argument, "malformed stops", {}}));
    }
    const auto groups = std::views::keys(*stopped);
    room->growth.note_peer_stops(raft::node_id{persistence::read_big_endian<std::uint64_t>(bytes)},
                                 {groups.begin(), groups.end()}, system.clock().now());
    done(response{});
  });
}

void growth_watch::run(clock::time_point now) {
  auto& room = *node_.room;
  // Before its first measurement the disk looks ample, which would erase the restored growth.
  if (room.space().all_bytes == UINT64_MAX) return;
  room.growth.review(room.space(), now);
  announce(room.growth.stopped());
  const bool has_all_groups = now >= started_at_ + adding_groups_time;
  std::optional<bool> is_shared;
  room.growth.measure(
      [&](raft::group_id group) -> std::optional<std::uint64_t> {
        if (has_all_groups && !node_.groups->find(group)) return {};
        if (!is_shared) is_shared = !has_all_groups || has_several_tenants(node_);
        // A tenant that is alone takes space from no other, so only its latest writes count.
        return *is_shared ? node_.states->estimated_bytes(group) : 0;
      },
      now);
  save();
}

void growth_watch::announce(const actors::growth_table::bytes_by_group& stopped) {
  const bool is_understood =
      codec::supports(node_.facts->nodes->agreed(), codec::feature::growth_stops);
  actors::growth_table::bytes_by_group sent;
  for (const auto& [group, grown] : stopped) {
    const auto entry = node_.groups->find(group);
    if (!entry) continue;
    if (!stopped_.contains(group)) {
      actors::log_warning(
          "group {} is stopped to leave disk space for the others: it has grown by {} MiB, and {} "
          "MiB are free",
          entry->name(), grown >> 20U, node_.room->space().free_bytes >> 20U);
    }
    // A node whose reserve is spent has no space left to defend, and the majority goes on without
    // it.
    if (is_understood && !node_.room->is_spent()) sent.emplace(group, grown);
  }
  stopped_ = stopped;
  if (!std::exchange(has_announced_, !sent.empty()) && sent.empty()) return;
  std::string message;
  persistence::append_big_endian(message, node_.facts->self.value());
  const raft::bytes payload(message + encode_growth(sent));
  for (const auto& other : others_->others()) {
    if (!other.is_connected) continue;
    others_->ask(other.node, growth_part, payload, actors::growth_table::peer_stop_time,
                 [](const result&) {});
  }
}

void growth_watch::save() {
  auto bytes = encode_growth(node_.room->growth.grown());
  if (path_.empty() || bytes == saved_) return;
  std::error_code failed;
  if (bytes.empty()) {
    std::filesystem::remove(path_, failed);
    if (failed) return;
  } else if (!persistence::replace_file(path_, persistence::seal(growth_key, bytes)).ok()) {
    return;  // the next run tries again, and the probe reports a disk that fails
  }
  saved_ = std::move(bytes);
}

}  // namespace troupe::groups
