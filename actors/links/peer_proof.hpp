// peer_proof: how two nodes show each other that they have the identity secret, without sending
// it. Independent of sockets, and of when a proof is required, which a peer_guard decides. See
// peer_proof.cpp.
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "codec/hello.hpp"

namespace troupe::actors {

/// How the rejections of a node that lacks a protection begin. On the wire: do not change.
constexpr std::string_view tls_demand = "nodes must use TLS";
constexpr std::string_view proof_demand = "nodes must prove the identity secret";

enum class proof_result : std::uint8_t {
  unsupported,  ///< the peer has responded as a release without proofs does
  missing,      ///< it has no secret, or another one
  given,
};

/// A node's secrets and demands, for both ends of its connections. Called from I/O threads.
class peer_guard {
 public:
  peer_guard() = default;
  peer_guard(const peer_guard&) = delete;
  peer_guard& operator=(const peer_guard&) = delete;
  virtual ~peer_guard() = default;

  /// This node proves all of them, and accepts any. May be empty.
  [[nodiscard]] virtual const std::vector<std::string>& secrets() const = 0;
  /// For codec::proof::level.
  [[nodiscard]] virtual codec::group_level cluster_level() const = 0;
  /// May turn false at any time, which also ends the connections that it has allowed.
  [[nodiscard]] virtual bool accepts(proof_result result) const = 0;
  /// A member has given its proof, and this node has accepted it.
  virtual void proved(raft::node_id peer, codec::group_level its_cluster_level) = 0;
};

/// What the digests of one connection cover. Each end has contributed a challenge, so a recorded
/// proof is useless. The hello names both nodes, so a proof cannot be passed on to a third.
struct proof_transcript {
  std::string hello;      ///< the body of the frame
  std::string challenge;  ///< the listener's
};

enum class prover : char { dialer = 'd', listener = 'l' };

std::string new_challenge();
codec::proof make_proof(const peer_guard& own, prover by, const proof_transcript& transcript);
/// Whether one of the digests was made with one of the guard's secrets.
bool is_valid_proof(const codec::proof& received, const peer_guard& own, prover by,
                    const proof_transcript& transcript);
/// proof_demand, with the fix.
std::string proof_advice();

}  // namespace troupe::actors
