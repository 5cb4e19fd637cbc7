// server: a client for the HTTP API that Nacos and Troupe share, translated for Nacos 3.
// Independent of what is read or written.
#pragma once

#include <atomic>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <string>
#include <utility>

#include "apps/ctl/nacos_requests.hpp"

namespace troupe::apps::importing {

// An import makes requests in nested loops on several threads, and any failure ends one item or the
// whole import, so it uses exceptions. None of them leaves this folder.

/// The import cannot continue: a server is down or denies access.
struct stopped : std::runtime_error {
  stopped(int code, const std::string& why) : std::runtime_error(why), exit_code(code) {}
  int exit_code;
};

/// One item cannot be read or written; the others can.
struct refused : stopped {
  explicit refused(const std::string& why) : stopped(exit_refused, why) {}
};

/// The same, and retrying will not help.
struct invalid : refused {
  using refused::refused;
};

enum class product : std::uint8_t { nacos, troupe };

/// Thread-safe. Tries the endpoints in turn until the client's timeout, then throws `stopped`.
class server {
 public:
  /// `root` is the path prefix before "/v1".
  server(product which, cluster_client client, std::string root = "/nacos")
      : which_(which), client_(std::move(client)), root_(std::move(root)) {}

  void sign_in(const std::string& user, const std::string& password);
  /// Uses the admin API from now on if the server is Nacos 3. Call it after sign_in().
  void detect_api();
  [[nodiscard]] bool has_admin_api() const { return has_admin_api_; }

  /// Null if the item does not exist. Here and below, `path` is relative to the root.
  [[nodiscard]] nlohmann::json find(const std::string& path, const parameters& wanted) const;
  /// Throws refused instead.
  [[nodiscard]] nlohmann::json get(const std::string& path, const parameters& wanted) const;

  struct paging {
    const char* list = "pageItems";
    const char* total = "totalCount";
    /// Large, because a list that changes between two pages may hide an entry.
    std::size_t size = 10'000;
  };
  /// The entries of all pages, without their "content".
  [[nodiscard]] nlohmann::json all_pages(const std::string& path, const parameters& wanted,
                                         const paging& pages) const;

  /// `path` is absolute. A write with an unknown outcome is not retried: it throws `refused`, and
  /// the next comparison shows whether it was applied.
  void write(const char* method, const std::string& path, const parameters& all,
             const parameters& headers = {}) const;

  [[nodiscard]] const char* name() const { return which_ == product::nacos ? "Nacos" : "Troupe"; }

 private:
  [[nodiscard]] http_answer exchange(http_request request) const;
  [[nodiscard]] nlohmann::json fetch(const std::string& path, const parameters& wanted) const;
  [[noreturn]] void refuse(const http_request& request, const http_answer& answer) const;

  product which_;
  cluster_client client_;
  std::string root_;
  std::string token_;
  bool has_admin_api_ = false;
  mutable std::atomic<std::size_t> current_{0};  ///< the endpoint that responded last
};

}  // namespace troupe::apps::importing
