// hello: how the two ends of a connection introduce themselves.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>

#include "codec/decode_error.hpp"
#include "codec/group_level.hpp"
#include "codec/lineage.hpp"
#include "raft/bytes.hpp"
#include "raft/expected.hpp"
#include "raft/types.hpp"
#include "troupe/error.hpp"

namespace troupe::codec {

constexpr std::uint32_t protocol_version = 3;
constexpr std::size_t challenge_bytes = 16;

struct hello {
  std::uint32_t protocol = protocol_version;
  std::string cluster;            ///< cluster id; empty from a client that accepts any
  raft::node_id node;             ///< none from a client
  raft::node_id target;           ///< the node that is meant; none from a client
  std::uint64_t incarnation = 0;  ///< start counter of the node
  std::string address;            ///< host:port where the sender accepts peers; empty from a client
  std::uint64_t birth = 0;        ///< names the sender's data directory; 0 from a client
  group_level level = group_level::level_0;  ///< the newest that the sender knows
  codec::lineage lineage;                    ///< names the cluster for good, beside its id
  /// Random bytes that start an exchange of proofs; empty from a node without a secret. None from
  /// a client, and from a node below feature::recorded_protection.
  std::optional<std::string> challenge{};
  friend bool operator==(const hello&, const hello&) = default;
};

struct hello_reply {
  error_code code = error_code::ok;  ///< ok, invalid_argument or wiped_node; reason in `message`
  std::string message;
  std::string cluster;
  raft::node_id node;
  std::uint64_t incarnation = 0;
  std::uint64_t birth = 0;
  /// Below protocol_version, the reply is a rejection that ends after `birth`: the form that the
  /// programs of earlier protocols read and write.
  std::uint32_t protocol = protocol_version;
  group_level level = group_level::level_0;
  codec::lineage lineage;
  std::string rescue{};  ///< with a rejection: empty, or an encoded rescue_notice
  friend bool operator==(const hello_reply&, const hello_reply&) = default;
};

/// Three of these follow a hello with a challenge: the listener's own challenge, the dialer's
/// digests, and the listener's digests.
struct proof {
  std::string challenge{};
  std::string digests{};
  group_level level = group_level::level_0;  ///< with digests: that of the sender's cluster
  friend bool operator==(const proof&, const proof&) = default;
};

std::string encode(const hello& h);
std::string encode(const hello_reply& h);
std::string encode(const proof& sent);
raft::expected<hello, decode_error> decode_hello(std::string_view body);
raft::expected<hello_reply, decode_error> decode_hello_reply(std::string_view body);
raft::expected<proof, decode_error> decode_proof(std::string_view body);

}  // namespace troupe::codec
