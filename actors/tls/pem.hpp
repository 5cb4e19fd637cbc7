// pem: converts certificates and keys between OpenSSL objects and PEM text. Private to this folder:
// no other header includes OpenSSL. Independent of connections.
#pragma once

#include <openssl/ssl.h>
#include <openssl/x509v3.h>

#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "raft/expected.hpp"

namespace troupe::actors::pem {

struct release {
  void operator()(BIO* p) const { BIO_free(p); }
  void operator()(EVP_PKEY* p) const { EVP_PKEY_free(p); }
  void operator()(X509* p) const { X509_free(p); }
  void operator()(X509_EXTENSION* p) const { X509_EXTENSION_free(p); }
  void operator()(X509_STORE_CTX* p) const { X509_STORE_CTX_free(p); }
  void operator()(SSL_CTX* p) const { SSL_CTX_free(p); }
};
template <class T>
using owned = std::unique_ptr<T, release>;

/// Reads at most 4 MiB. The error does not include the path.
raft::expected<std::string, std::string> read_file(const std::string& path);
/// Empty if any certificate is corrupt.
std::vector<owned<X509>> certificates_in(std::string_view text);
/// Null when there is none, or it needs a passphrase.
owned<EVP_PKEY> key_in(std::string_view text);
std::string text_of(const X509& certificate);
std::string text_of(const EVP_PKEY& key);

/// A host as it appears in certificates: without an IPv6 zone or a trailing dot. Empty if no
/// certificate can name it.
std::string certified_form(std::string_view host);
bool is_address(const std::string& host);
/// RFC 9525 §6.3: only subject alternative names count, and a wildcard is a whole label.
constexpr unsigned name_rules =
    X509_CHECK_FLAG_NEVER_CHECK_SUBJECT | X509_CHECK_FLAG_NO_PARTIAL_WILDCARDS;
bool names(X509& certificate, std::string_view host);

/// Why OpenSSL last failed on this thread.
std::string last_reason();

}  // namespace troupe::actors::pem
