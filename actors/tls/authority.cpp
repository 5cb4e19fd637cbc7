#include "actors/tls/authority.hpp"

#include <openssl/ec.h>
#include <openssl/rand.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cctype>
#include <cerrno>
#include <cstdint>
#include <filesystem>
#include <stdexcept>
#include <system_error>
#include <utility>

#include "actors/tls/pem.hpp"

namespace troupe::actors {
namespace {

struct certified_key {
  pem::owned<X509> certificate;
  pem::owned<EVP_PKEY> key;
};

using certificate_extensions = std::vector<std::pair<int, std::string>>;

void must_succeed(bool has) {
  if (!has) throw std::runtime_error("cannot create a certificate: " + pem::last_reason());
}

std::uint64_t random_serial() {
  std::uint64_t number = 0;
  must_succeed(RAND_bytes(reinterpret_cast<unsigned char*>(&number), sizeof number) == 1);
  return number | 1U;
}

/// Signed by `issuer`, or self-signed if there is none.
certified_key new_signed_key(const std::string& subject, int days,
                             const certificate_extensions& extensions,
                             const certified_key* issuer) {
  constexpr long clocks_differ_s = 3'600;
  certified_key made{pem::owned<X509>(X509_new()), pem::owned<EVP_PKEY>(EVP_EC_gen("P-256"))};
  must_succeed(made.certificate && made.key);
  const auto& by = issuer != nullptr ? *issuer : made;
  auto* const c = made.certificate.get();
  const auto* const name = reinterpret_cast<const unsigned char*>(subject.c_str());
  must_succeed(X509_set_version(c, X509_VERSION_3) == 1);
  must_succeed(ASN1_INTEGER_set_uint64(X509_get_serialNumber(c), random_serial()) == 1);
  must_succeed(X509_gmtime_adj(X509_getm_notBefore(c), -clocks_differ_s) != nullptr);
  must_succeed(X509_time_adj_ex(X509_getm_notAfter(c), days, 0, nullptr) != nullptr);
  must_succeed(X509_NAME_add_entry_by_txt(X509_get_subject_name(c), "CN", MBSTRING_UTF8, name, -1,
                                          -1, 0) == 1);
  must_succeed(X509_set_issuer_name(c, X509_get_subject_name(by.certificate.get())) == 1);
  must_succeed(X509_set_pubkey(c, made.key.get()) == 1);
  X509V3_CTX between{};
  X509V3_set_ctx(&between, by.certificate.get(), c, nullptr, nullptr, 0);
  for (const auto& [kind, value] : extensions) {
    const pem::owned<X509_EXTENSION> one(
        X509V3_EXT_nconf_nid(nullptr, &between, kind, value.c_str()));
    must_succeed(one && X509_add_ext(c, one.get(), -1) == 1);
  }
  must_succeed(X509_sign(c, by.key.get(), EVP_sha256()) > 0);
  return made;
}

certified_key new_authority() {
  // During a CA rotation both CAs are trusted, and are looked up by name.
  return new_signed_key("Troupe authority " + std::to_string(random_serial()), authority_days,
                        {{NID_basic_constraints, "critical,CA:TRUE,pathlen:0"},
                         {NID_key_usage, "critical,keyCertSign"},
                         {NID_subject_key_identifier, "hash"}},
                        nullptr);
}

std::string alternative_name(const std::string& host) {
  constexpr std::size_t name_bytes_max = 253;
  const auto name = pem::certified_form(host);
  if (pem::is_address(name)) return "IP:" + name;
  const auto labels = std::string_view(name).substr(name.starts_with("*.") ? 2 : 0);
  const bool is_name = !labels.empty() && name.size() <= name_bytes_max &&
                       std::all_of(labels.begin(), labels.end(), [](unsigned char c) {
                         return std::isalnum(c) != 0 || c == '-' || c == '_' || c == '.';
                       });
  if (!is_name) {
    throw std::runtime_error('"' + host + "\" is neither a host name nor an IP address");
  }
  return "DNS:" + name;
}

certified_key new_certificate(const wanted_certificate& wanted, const certified_key& authority) {
  std::string names;
  for (const auto& host : wanted.hosts) {
    names += (names.empty() ? "" : ",") + alternative_name(host);
  }
  auto made = new_signed_key(wanted.name, wanted.days,
                             {{NID_basic_constraints, "critical,CA:FALSE"},
                              {NID_key_usage, "critical,digitalSignature"},
                              {NID_ext_key_usage, "serverAuth,clientAuth"},
                              {NID_subject_key_identifier, "hash"},
                              {NID_authority_key_identifier, "keyid"},
                              {NID_subject_alt_name, names}},
                             &authority);
  for (const auto& host : wanted.hosts) {
    if (!host.starts_with("*.") || pem::names(*made.certificate, "a" + host.substr(1))) continue;
    throw std::runtime_error('"' + host +
                             "\" would match no host: a wildcard needs two or more labels "
                             "after it, of letters, digits and hyphens; list each host instead");
  }
  return made;
}

certified_key read_authority(const std::string& stem) {
  const auto text_at = [](const std::string& path) {
    auto text = pem::read_file(path);
    if (!text) throw std::runtime_error(path + ": " + text.error());
    return std::move(*text);
  };
  auto key = pem::key_in(text_at(stem + ".key"));
  for (auto& one : pem::certificates_in(text_at(stem + ".pem"))) {
    if (!key || X509_check_private_key(one.get(), key.get()) != 1) continue;
    return {std::move(one), std::move(key)};
  }
  throw std::runtime_error(stem + ".key is not the key of a certificate in " + stem + ".pem");
}

void replace_pem_file(const std::string& path, const std::string& text, mode_t mode) {
  auto beside = path + ".XXXXXX";
  const int file = mkstemp(beside.data());
  if (file < 0) throw std::system_error(errno, std::generic_category(), path);
  errno = ENOSPC;  // what a short write means
  const bool is_done = ::write(file, text.data(), text.size()) == std::ssize(text) &&
                       fchmod(file, mode) == 0 && fsync(file) == 0 &&
                       rename(beside.c_str(), path.c_str()) == 0;
  const int why = errno;
  ::close(file);
  if (is_done) return;
  unlink(beside.c_str());
  throw std::system_error(why, std::generic_category(), path);
}

}  // namespace

raft::expected<std::vector<std::string>, std::string> issue_certificates(
    const std::string& directory, const std::vector<wanted_certificate>& wanted) try {
  const std::filesystem::path in(directory);
  const std::string own = in / "authority";
  const bool is_new =
      !std::filesystem::exists(own + ".pem") && !std::filesystem::exists(own + ".key");
  const auto authority = is_new ? new_authority() : read_authority(own);
  std::vector<certified_key> made;
  made.reserve(wanted.size());
  for (const auto& one : wanted) made.push_back(new_certificate(one, authority));

  std::filesystem::create_directories(in);
  std::vector<std::string> paths;
  const auto save = [&paths](const std::string& stem, const certified_key& both) {
    replace_pem_file(paths.emplace_back(stem + ".key"), pem::text_of(*both.key), 0600);
    replace_pem_file(paths.emplace_back(stem + ".pem"), pem::text_of(*both.certificate), 0644);
  };
  if (is_new) save(own, authority);
  for (std::size_t i = 0; i < made.size(); ++i) save(in / wanted[i].name, made[i]);
  return paths;
} catch (const std::runtime_error& failed) {
  return raft::unexpected<std::string>(failed.what());
}

}  // namespace troupe::actors
