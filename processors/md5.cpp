#include "processors/md5.hpp"

#include <fmt/format.h>
#include <fmt/ranges.h>
#include <openssl/evp.h>

#include "codec/invariant.hpp"

namespace troupe::processors {

std::string md5_hex(std::string_view bytes) {
  // With EVP_md5(), OpenSSL would look the algorithm up under a lock for every digest.
  static const EVP_MD* const md5 = EVP_MD_fetch(nullptr, "MD5", nullptr);
  unsigned char digest[EVP_MAX_MD_SIZE];
  unsigned size = 0;
  // Fails only where the library's policy forbids MD5. A node that went on without it would apply
  // entries otherwise than the others do.
  if (md5 == nullptr || EVP_Digest(bytes.data(), bytes.size(), digest, &size, md5, nullptr) != 1) {
    codec::broken_invariant("MD5 is disabled in OpenSSL, but configurations need it; enable it");
  }
  return fmt::format("{:02x}", fmt::join(digest, digest + size, ""));
}

}  // namespace troupe::processors
