#include "actors/tls/context.hpp"

#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <ctime>
#include <new>
#include <optional>
#include <utility>

#include "actors/tls/pem.hpp"

namespace troupe::actors {
namespace {

/// The server's wheel and npm package bring Debian's OpenSSL, whose default paths do not exist on
/// other distributions.
bool trust_system_authorities(SSL_CTX& openssl) {
  const bool is_configured = std::getenv(X509_get_default_cert_file_env()) != nullptr ||
                             std::getenv(X509_get_default_cert_dir_env()) != nullptr;
  if (!is_configured && access(X509_get_default_cert_dir(), F_OK) != 0) {
    for (const char* bundle : {"/etc/ssl/certs/ca-certificates.crt",                 // Arch
                               "/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem",  // Red Hat
                               "/etc/ssl/ca-bundle.pem"}) {                          // SUSE
      if (access(bundle, R_OK) == 0) return SSL_CTX_load_verify_file(&openssl, bundle) == 1;
    }
  }
  return SSL_CTX_set_default_verify_paths(&openssl) == 1;
}

}  // namespace

struct tls_file {
  std::string setting;
  std::string path;
  std::string text{};

  [[nodiscard]] tls_file_failure fails(const std::string& why) const {
    return {setting, path.empty() ? why : path + ": " + why};
  }
  friend bool operator==(const tls_file&, const tls_file&) = default;
};

struct tls_files {
  tls_file authority;
  tls_file certificate;
  tls_file key;
  friend bool operator==(const tls_files&, const tls_files&) = default;
};

namespace {

constexpr const char* no_certificates = "contains no PEM certificate, or a corrupt one";

raft::expected<tls_files, tls_file_failure> read_tls_files(const tls_settings& s, bool is_public) {
  const std::string flag = is_public ? "tls-public-" : "tls-";
  tls_files all{{flag + "authority", s.authority},
                {flag + "certificate", s.certificate},
                {flag + "key", s.key}};
  const bool is_client = s.certificate.empty() && s.key.empty();
  for (auto* file : {&all.authority, &all.certificate, &all.key}) {
    if (file->path.empty() && (is_client || (is_public && file == &all.authority))) continue;
    if (file->path.empty()) return raft::unexpected(file->fails("is not set"));
    auto text = pem::read_file(file->path);
    if (!text) return raft::unexpected(file->fails(text.error()));
    file->text = std::move(*text);
  }
  return all;
}

/// ALPN, RFC 7301. A connection's app data is the one protocol of its port, or null.
int choose_protocol(SSL* connection, const unsigned char** chosen, unsigned char* chosen_bytes,
                    const unsigned char* offered, unsigned offered_bytes, void*) {
  const auto* const ours = static_cast<const char*>(SSL_get_app_data(connection));
  const std::string_view list(reinterpret_cast<const char*>(offered), offered_bytes);
  for (std::size_t at = 0; ours != nullptr && at < list.size(); at += 1U + offered[at]) {
    const auto one = list.substr(at + 1, offered[at]);
    if (one != ours) continue;
    *chosen = offered + at + 1;
    *chosen_bytes = static_cast<unsigned char>(one.size());
    return SSL_TLSEXT_ERR_OK;
  }
  return SSL_TLSEXT_ERR_NOACK;
}

std::int64_t expiry_of(const X509* certificate) {
  std::tm time{};
  ASN1_TIME_to_tm(X509_get0_notAfter(certificate), &time);
  return timegm(&time);
}

}  // namespace

/// The contents of the files at one point in time.
class tls_context::loaded {
 public:
  loaded(tls_files read, std::shared_ptr<const loaded> of_node)
      : files(std::move(read)), node(std::move(of_node)), openssl(SSL_CTX_new(TLS_method())) {
    auto* const c = openssl.get();
    if (c == nullptr) throw std::bad_alloc();
    SSL_CTX_set_min_proto_version(c, TLS1_2_VERSION);
    SSL_CTX_set_cipher_list(c, "ECDHE+AESGCM:ECDHE+CHACHA20");
    // Sessions are not resumed, so every connection is checked against the current CAs.
    SSL_CTX_set_options(c, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_TICKET);
    SSL_CTX_set_session_cache_mode(c, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_num_tickets(c, 0);
    SSL_CTX_set_mode(c, SSL_MODE_ENABLE_PARTIAL_WRITE | SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                            SSL_MODE_RELEASE_BUFFERS | SSL_MODE_NO_AUTO_CHAIN);
    SSL_CTX_set_read_ahead(c, 1);  // saves a system call per record header
    SSL_CTX_set_alpn_select_cb(c, choose_protocol, nullptr);
  }

  std::optional<tls_file_failure> set_up(const tls_settings& wanted) {
    auto failed = trust(files.authority);
    if (!failed && node) failed = trust(node->files.authority);
    if (failed || files.certificate.path.empty()) return failed;
    failed = identify(wanted);
    if (!failed) failed = verify(X509_PURPOSE_SSL_SERVER);
    if (!failed && !node) failed = verify(X509_PURPOSE_SSL_CLIENT);
    return failed;
  }

  [[nodiscard]] bool names(std::string_view host) const {
    auto* const own = SSL_CTX_get0_certificate(openssl.get());
    return own != nullptr && pem::names(*own, host);
  }

  const tls_files files;
  const std::shared_ptr<const loaded> node;  ///< null unless this is the public certificate
  const pem::owned<SSL_CTX> openssl;
  std::int64_t expires_at_s = 0;

 private:
  std::optional<tls_file_failure> trust(const tls_file& authority) {
    if (authority.path.empty()) {
      if (trust_system_authorities(*openssl)) return std::nullopt;
      return authority.fails(pem::last_reason());
    }
    const auto authorities = pem::certificates_in(authority.text);
    if (authorities.empty()) return authority.fails(no_certificates);
    auto* const store = SSL_CTX_get_cert_store(openssl.get());
    // An intermediate CA can be trusted without trusting everything that its root has signed.
    X509_STORE_set_flags(store, X509_V_FLAG_PARTIAL_CHAIN);
    for (const auto& one : authorities) {
      if (X509_STORE_add_cert(store, one.get()) != 1) {
        return authority.fails(pem::last_reason());
      }
    }
    return std::nullopt;
  }

  std::optional<tls_file_failure> identify(const tls_settings& wanted) {
    const auto chain = pem::certificates_in(files.certificate.text);
    if (chain.empty()) return files.certificate.fails(no_certificates);
    auto* const own = chain.front().get();
    const auto key = pem::key_in(files.key.text);
    if (!key) return files.key.fails("contains no PEM private key, or one with a passphrase");
    if (X509_check_private_key(own, key.get()) != 1) {
      return files.key.fails("is not the key of the first certificate in " +
                             files.certificate.path);
    }
    for (const auto& [host, of] :
         {std::pair(wanted.host, "this node"), std::pair(wanted.http_host, "--http-advertise")}) {
      if (host.empty() || pem::names(*own, host) || (node && node->names(host))) continue;
      return files.certificate.fails("does not name " + host + ", the host of " + of +
                                     ", as a subject alternative name");
    }
    bool is_taken = SSL_CTX_use_cert_and_key(openssl.get(), own, key.get(), nullptr, 1) == 1;
    for (std::size_t i = 1; is_taken && i < chain.size(); ++i) {
      is_taken = SSL_CTX_add1_chain_cert(openssl.get(), chain[i].get()) == 1;
    }
    if (!is_taken) return files.certificate.fails(pem::last_reason());
    return std::nullopt;
  }

  [[nodiscard]] const char* remedy_for(int why) const {
    if (why == X509_V_ERR_INVALID_PURPOSE) {
      return node ? "; it needs serverAuth"
                  : "; a node needs serverAuth and clientAuth; a certificate with only serverAuth "
                    "can be the --tls-public-certificate";
    }
    const bool is_of_time =
        why == X509_V_ERR_CERT_HAS_EXPIRED || why == X509_V_ERR_CERT_NOT_YET_VALID;
    return node && !is_of_time ? "; append its intermediate CAs, or set --tls-public-authority"
                               : "";
  }

  /// Verifies our certificate as a peer would.
  std::optional<tls_file_failure> verify(int purpose) {
    auto* const own = SSL_CTX_get0_certificate(openssl.get());
    STACK_OF(X509)* between = nullptr;
    SSL_CTX_get0_chain_certs(openssl.get(), static_cast<void*>(&between));
    const pem::owned<X509_STORE_CTX> check(X509_STORE_CTX_new());
    auto* const store = SSL_CTX_get_cert_store(openssl.get());
    if (!check || X509_STORE_CTX_init(check.get(), store, own, between) != 1) {
      throw std::bad_alloc();
    }
    X509_STORE_CTX_set_purpose(check.get(), purpose);
    if (X509_verify_cert(check.get()) != 1) {
      const int why = X509_STORE_CTX_get_error(check.get());
      const auto& trusted = files.authority.path;
      return files.certificate.fails("does not verify against " +
                                     (trusted.empty() ? "the system's CAs" : trusted) + ": " +
                                     X509_verify_cert_error_string(why) + remedy_for(why));
    }
    const auto* const chain = X509_STORE_CTX_get0_chain(check.get());
    expires_at_s = expiry_of(own);
    for (int i = 1; i < sk_X509_num(chain); ++i) {
      expires_at_s = std::min(expires_at_s, expiry_of(sk_X509_value(chain, i)));
    }
    return std::nullopt;
  }
};

raft::expected<std::shared_ptr<tls_context>, tls_file_failure> tls_context::load(
    tls_settings settings) {
  return load_public(std::move(settings), nullptr);
}

raft::expected<std::shared_ptr<tls_context>, tls_file_failure> tls_context::load_public(
    tls_settings settings, tls_ptr node) {
  std::shared_ptr<tls_context> context(new tls_context(std::move(settings), std::move(node)));
  if (const auto read = context->reload(); !read.has_value()) return raft::unexpected(read.error());
  return context;
}

raft::expected<bool, tls_file_failure> tls_context::reload() {
  auto files = read_tls_files(settings_, node_ != nullptr);
  if (!files) return raft::unexpected(files.error());
  const auto before = current();
  auto of_node = node_ ? node_->current() : nullptr;
  if (before && before->files == *files && before->node == of_node) return false;
  auto next = std::make_shared<loaded>(std::move(*files), std::move(of_node));
  if (auto failed = next->set_up(settings_)) return raft::unexpected(std::move(*failed));
  if (node_) {
    SSL_CTX_set_tlsext_servername_callback(next->openssl.get(), choose_certificate);
    SSL_CTX_set_tlsext_servername_arg(next->openssl.get(), this);
  }
  const std::lock_guard lock(guard_);
  current_ = std::move(next);
  return true;
}

/// Server Name Indication, RFC 6066 §3. A client that connects to an IP address sends no name, so
/// the advertised address is used instead.
int tls_context::choose_certificate(SSL* connection, int* /*alert*/, void* context) {
  if (SSL_is_server(connection) == 0) return SSL_TLSEXT_ERR_OK;
  const auto& self = *static_cast<const tls_context*>(context);
  const char* const asked = SSL_get_servername(connection, TLSEXT_NAMETYPE_host_name);
  const auto& advertised = self.settings_.http_host;
  if (asked == nullptr && !pem::is_address(advertised)) return SSL_TLSEXT_ERR_OK;
  const std::string_view host = asked != nullptr ? asked : advertised.c_str();
  const auto node = self.node_->current();
  if (!self.current()->names(host) && node->names(host)) {
    SSL_set_SSL_CTX(connection, node->openssl.get());
  }
  return SSL_TLSEXT_ERR_OK;
}

std::shared_ptr<const tls_context::loaded> tls_context::current() const {
  const std::lock_guard lock(guard_);
  return current_;
}

std::int64_t tls_context::own_expiry_s() const {
  return current()->expires_at_s;
}

std::int64_t tls_context::expires_at_s() const {
  return node_ ? std::min(own_expiry_s(), node_->own_expiry_s()) : own_expiry_s();
}

ssl_st* tls_context::new_connection() const {
  return SSL_new(current()->openssl.get());
}

}  // namespace troupe::actors
