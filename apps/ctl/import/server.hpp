// server: Nacos or Troupe, asked over the interface that they share. Knows nothing of what is read
// or written.
#pragma once

#include <atomic>
#include <cstdint>
#include <nlohmann/json.hpp>
#include <stdexcept>
#include <string>
#include <utility>

#include "apps/ctl/nacos_requests.hpp"

namespace troupe::apps::moving {

// An import is many requests deep in loops on several threads, and a failure of any ends an item or
// all of it. None of these leaves this folder.

/// The import cannot go on: a server is away, or denies access.
struct stopped : std::runtime_error {
  stopped(int code, const std::string& why) : std::runtime_error(why), exit_code(code) {}
  int exit_code;
};

/// One item cannot be read or written; the others can.
struct refused : stopped {
  explicit refused(const std::string& why) : stopped(exit_refused, why) {}
};

/// And no retry will change that.
struct invalid : refused {
  using refused::refused;
};

enum class product : std::uint8_t { nacos, troupe };

/// Any thread. Endpoints are tried in turn for the client's timeout, after which it throws stopped.
class server {
 public:
  /// `root` is what stands before "/v1".
  server(product which, cluster_client client, std::string root = "/nacos")
      : which_(which), client_(std::move(client)), root_(std::move(root)) {}

  void sign_in(const std::string& user, const std::string& password);

  /// Null when the server has no such thing. `path` is below the root, as in all that follow.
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

  /// `path` is the whole one. Not repeated when its outcome is unknown: that is refused, and the
  /// next comparison shows what became of it.
  void write(const char* method, const std::string& path, const parameters& all,
             const parameters& headers = {}) const;

  [[nodiscard]] const char* name() const { return which_ == product::nacos ? "Nacos" : "Troupe"; }

 private:
  [[nodiscard]] http_answer exchange(http_request request) const;
  [[noreturn]] void refuse(const http_request& request, const http_answer& answer) const;

  product which_;
  cluster_client client_;
  std::string root_;
  std::string token_;
  mutable std::atomic<std::size_t> current_{0};  ///< the endpoint that answered last
};

}  // namespace troupe::apps::moving
