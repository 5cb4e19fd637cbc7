#include "actors/tls/pem.hpp"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <array>
#include <cerrno>
#include <cstdio>
#include <new>
#include <system_error>

#include "codec/address.hpp"
#include "codec/saved_text.hpp"

namespace troupe::actors::pem {
namespace {

/// OpenSSL would otherwise prompt on the terminal.
int no_passphrase(char*, int, int, void*) {
  return -1;
}

owned<BIO> reader_of(std::string_view text) {
  return owned<BIO>(BIO_new_mem_buf(text.data(), static_cast<int>(text.size())));
}

template <class Write>
std::string written_by(Write write) {
  const owned<BIO> out(BIO_new(BIO_s_mem()));
  if (!out || write(out.get()) != 1) throw std::bad_alloc();
  char* text = nullptr;
  const auto size = BIO_get_mem_data(out.get(), &text);
  return {text, static_cast<std::size_t>(size)};
}

}  // namespace

raft::expected<std::string, std::string> read_file(const std::string& path) {
  constexpr std::size_t bytes_max = 4U << 20U;
  const std::unique_ptr<FILE, int (*)(FILE*)> file(std::fopen(path.c_str(), "rbe"), std::fclose);
  if (!file) return raft::unexpected(std::generic_category().message(errno));
  std::string text;
  std::array<char, 4096> piece{};
  while (const auto size = std::fread(piece.data(), 1, piece.size(), file.get())) {
    text.append(piece.data(), size);
    if (text.size() > bytes_max) return raft::unexpected<std::string>("is larger than 4 MiB");
  }
  if (std::ferror(file.get()) != 0) return raft::unexpected(std::generic_category().message(errno));
  const auto decoded = codec::decode_saved_text(text);
  if (decoded.fault) return raft::unexpected("is not PEM: " + codec::describe(*decoded.fault));
  return codec::with_plain_line_ends(decoded.text);
}

std::vector<owned<X509>> certificates_in(std::string_view text) {
  std::vector<owned<X509>> all;
  const auto in = reader_of(text);
  if (!in) return all;
  while (owned<X509> next{PEM_read_bio_X509(in.get(), nullptr, no_passphrase, nullptr)}) {
    all.push_back(std::move(next));
  }
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) all.clear();
  ERR_clear_error();
  return all;
}

owned<EVP_PKEY> key_in(std::string_view text) {
  const auto in = reader_of(text);
  if (!in) return nullptr;
  return owned<EVP_PKEY>(PEM_read_bio_PrivateKey(in.get(), nullptr, no_passphrase, nullptr));
}

std::string text_of(const X509& certificate) {
  return written_by([&](BIO* out) { return PEM_write_bio_X509(out, &certificate); });
}

std::string text_of(const EVP_PKEY& key) {
  return written_by([&](BIO* out) {
    return PEM_write_bio_PrivateKey(out, &key, nullptr, nullptr, 0, nullptr, nullptr);
  });
}

std::string certified_form(std::string_view host) {
  if (host.find('\0') != std::string_view::npos) return {};
  if (codec::is_ipv6(host)) return std::string(host.substr(0, host.find('%')));
  if (host.ends_with('.')) host.remove_suffix(1);
  // OpenSSL treats ".example.com" as matching any subdomain.
  return std::string(host.starts_with('.') ? std::string_view() : host);
}

bool is_address(const std::string& host) {
  in_addr ignored{};
  return codec::is_ipv6(host) || inet_pton(AF_INET, host.c_str(), &ignored) == 1;
}

bool names(X509& certificate, std::string_view host) {
  const auto name = certified_form(host);
  if (name.empty()) return false;
  if (is_address(name)) return X509_check_ip_asc(&certificate, name.c_str(), 0) == 1;
  return X509_check_host(&certificate, name.data(), name.size(), name_rules, nullptr) == 1;
}

std::string last_reason() {
  const char* const reason = ERR_reason_error_string(ERR_peek_last_error());
  ERR_clear_error();
  return reason != nullptr ? reason : "OpenSSL gives no reason";
}

}  // namespace troupe::actors::pem
