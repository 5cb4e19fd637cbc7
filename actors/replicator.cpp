#include "actors/replicator.hpp"

#include "actors/direct.hpp"
#include "actors/links/frame_batch.hpp"
#include "codec/raft_codec.hpp"

namespace troupe::actors {
namespace {

/// Enough for the encoded message, unless it holds configurations.
std::size_t bytes_of(const raft::message& m) {
  constexpr std::size_t envelope_bytes = 80;
  std::size_t bytes = envelope_bytes;
  if (const auto* append = std::get_if<raft::append_request>(&m.body)) {
    for (const auto& e : append->entries) bytes += e->size_bytes();
  }
  return bytes;
}

/// What the core wants sent at once may be the whole window, which is more than a frame takes.
void send_in_pieces(const replicator_options& o, const std::vector<raft::message>& messages) {
  outbound_encoded piece{o.group, {}};
  for (const auto& m : messages) {
    piece.bytes.reserve(piece.bytes.size() + bytes_of(m));
    codec::append_message(o.group, m, piece.bytes);
    if (piece.bytes.size() < frame_batch::body_bytes_goal) continue;
    o.links->send(o.follower, std::move(piece));
    piece = {o.group, {}};
  }
  if (!piece.bytes.empty()) o.links->send(o.follower, std::move(piece));
}

replicator_actor::behavior_type make_replicator(replicator_actor::pointer self,
                                                replicator_options options) {
  allow_direct_turns(*self);
  return {
      [=](const replicate& job) {
        const auto begun = self->clock().now();
        send_in_pieces(options, job.messages);
        options.encoded(self->clock().now() - begun);
      },
      [=](const raft::fetch& wanted) {
        send(options.reader, fetch_job{options.group, wanted, options.member});
      },
  };
}

}  // namespace

replicator_actor spawn_replicator(caf::actor_system& system, replicator_options options) {
  return system.spawn(make_replicator, std::move(options));
}

}  // namespace troupe::actors
