#include "codec/base64.hpp"

#include <openssl/evp.h>

#include <cstddef>
#include <utility>

#include "codec/invariant.hpp"

namespace troupe::codec {
namespace {

/// OpenSSL counts in `int`.
constexpr std::size_t base64_bytes_max = 1U << 30U;

}  // namespace

std::string to_base64(std::string_view bytes) {
  std::string text;
  append_base64(text, bytes);
  return text;
}

void append_base64(std::string& out, std::string_view bytes) {
  if (bytes.size() > base64_bytes_max) broken_invariant("more than 1 GiB to encode as Base64");
  const auto start = out.size();
  const auto end = start + (bytes.size() + 2) / 3 * 4;
  out.resize_and_overwrite(end, [&](char* text, std::size_t /*size*/) {
    // OpenSSL also writes the string's terminating NUL.
    EVP_EncodeBlock(reinterpret_cast<unsigned char*>(text + start),
                    reinterpret_cast<const unsigned char*>(bytes.data()),
                    static_cast<int>(bytes.size()));
    return end;
  });
}

std::optional<std::string> from_base64(std::string_view text) {
  // OpenSSL needs whole groups of four, and reads '=' as a zero digit wherever it is. So the
  // padding is checked here, and the last group is filled up with zero digits.
  if (text.size() % 4 == 0 && text.ends_with('=')) text.remove_suffix(text.ends_with("==") ? 2 : 1);
  const auto size = text.size() * 3 / 4;
  if (text.size() % 4 == 1 || text.find('=') != std::string_view::npos || size > base64_bytes_max) {
    return std::nullopt;
  }
  std::string groups((text.size() + 3) / 4 * 4, 'A');
  text.copy(groups.data(), text.size());
  std::string bytes(groups.size() / 4 * 3, '\0');
  const int written = EVP_DecodeBlock(reinterpret_cast<unsigned char*>(bytes.data()),
                                      reinterpret_cast<const unsigned char*>(groups.data()),
                                      static_cast<int>(groups.size()));
  // It writes less if it has skipped white space at either end.
  if (std::cmp_not_equal(written, bytes.size())) return std::nullopt;
  bytes.resize(size);
  return bytes;
}

}  // namespace troupe::codec
