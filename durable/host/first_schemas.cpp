#include "durable/host/first_schemas.hpp"

#include <charconv>

#include "cluster/directory/cluster_directory.hpp"

namespace troupe::durable {

std::uint32_t active_version_of(const host_services& node, const std::string& app) {
  std::uint32_t version = 0;
  if (const auto directory = node.directory.lock()) {
    directory->read([&](const placement::directory& known) {
      if (const auto* record = placement::lookup(known.apps, app)) version = record->active_version;
    });
  }
  return version;
}

void first_schemas::serve() {
  auto respond = [weak = weak_from_this()](const raft::bytes& request, const completion& done) {
    std::uint32_t version = 0;
    const auto digits = request.view();
    std::from_chars(digits.data(), digits.data() + digits.size(), version);
    const auto self = weak.lock();
    done(response{raft::bytes(self ? self->find(version) : std::string()), {}, {}});
  };
  node_.nodes->serve(part(), std::move(respond));
}

void first_schemas::declare(const std::string& group, std::uint32_t version) {
  // Every group starts at version 1, and this one is about to activate another.
  if (version != active_version_of(node_, app_->name)) return;
  if (auto known = find(version); !known.empty()) return propose(group, std::move(known));
  const auto take = [weak = weak_from_this(), group, version](const result& r) {
    const auto self = weak.lock();
    if (!self || !r || r->data.size() == 0) return;
    self->keep(version, std::string(r->data.view()));
    self->propose(group, std::string(r->data.view()));
  };
  for (const auto& other : node_.nodes->others()) {
    node_.nodes->ask(other.node, part(), raft::bytes(std::to_string(version)),
                     std::chrono::seconds{1}, take);
  }
}

std::string first_schemas::find(std::uint32_t version) {
  if (version == app_->version) return encode_schema(app_->schema);
  {
    const std::lock_guard lock(mutex_);
    if (last_found_.first == version) return last_found_.second;
  }
  for (const auto& replica : replicas_->all()) {
    const auto stored = replica->stored_schema();
    if (!stored || stored->version != version) continue;
    auto encoded = encode_schema(*stored);
    keep(version, encoded);
    return encoded;
  }
  return {};
}

void first_schemas::keep(std::uint32_t version, std::string encoded) {
  const std::lock_guard lock(mutex_);
  last_found_ = {version, std::move(encoded)};
}

/// The shard rejects it unless that version is active, so a late or repeated one does no harm.
void first_schemas::propose(const std::string& group, std::string encoded) const {
  node_.propose(group, raft::bytes(encode(declare_command{std::move(encoded)})), {},
                [](const result& /*ignored*/) {});
}

}  // namespace troupe::durable
