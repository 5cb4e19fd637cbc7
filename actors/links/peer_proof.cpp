// A listener responds to a hello with a challenge by the following exchange, even if it has no
// secret itself, and only then with its hello_reply.
//
//   proof  = [challenge:bin digests:bin level]
//   digest = HMAC-SHA-256(secret, "troupe peer " prover(1) listener's_challenge(16) hello)
//
//   1. The listener sends its own challenge, without digests and with the level 0.
//   2. The dialer sends a digest for each of its secrets, as the prover `d`.
//   3. If one of them is valid, the listener does the same as the prover `l`.
#include "actors/links/peer_proof.hpp"

#include <openssl/crypto.h>
#include <openssl/evp.h>
#include <openssl/hmac.h>
#include <openssl/rand.h>

#include "codec/invariant.hpp"
#include "persistence/wording.hpp"

namespace troupe::actors {
namespace {

constexpr std::size_t proof_digest_bytes = 32;

std::string proof_digest(const std::string& secret, prover by, const proof_transcript& transcript) {
  const auto text =
      std::string("troupe peer ") + static_cast<char>(by) + transcript.challenge + transcript.hello;
  std::string digest(proof_digest_bytes, '\0');
  if (HMAC(EVP_sha256(), secret.data(), static_cast<int>(secret.size()),
           reinterpret_cast<const unsigned char*>(text.data()), text.size(),
           reinterpret_cast<unsigned char*>(digest.data()), nullptr) == nullptr) {
    codec::broken_invariant("OpenSSL cannot compute an HMAC");
  }
  return digest;
}

}  // namespace

std::string new_challenge() {
  std::string challenge(codec::challenge_bytes, '\0');
  if (RAND_bytes(reinterpret_cast<unsigned char*>(challenge.data()),
                 static_cast<int>(challenge.size())) != 1) {
    codec::broken_invariant("OpenSSL cannot generate random bytes");
  }
  return challenge;
}

codec::proof make_proof(const peer_guard& own, prover by, const proof_transcript& transcript) {
  codec::proof made{.level = own.cluster_level()};
  for (const auto& secret : own.secrets()) made.digests += proof_digest(secret, by, transcript);
  return made;
}

bool is_valid_proof(const codec::proof& received, const peer_guard& own, prover by,
                    const proof_transcript& transcript) {
  const auto& digests = received.digests;
  for (const auto& secret : own.secrets()) {
    const auto wanted = proof_digest(secret, by, transcript);
    for (std::size_t at = 0; at + wanted.size() <= digests.size(); at += wanted.size()) {
      if (CRYPTO_memcmp(&digests[at], wanted.data(), wanted.size()) == 0) return true;
    }
  }
  return false;
}

std::string proof_advice() {
  return std::string(proof_demand) + "; give every node " +
         persistence::worded("--auth and the same --auth-identity-value",
                             "the same node_options::identity_secret");
}

}  // namespace troupe::actors
