// access_files: reads secrets from files, and keeps a command that runs for long current when its
// token or CA file is replaced. Independent of requests.
#pragma once

#include <memory>
#include <mutex>
#include <string>
#include <string_view>

#include "actors/tls/context.hpp"
#include "raft/expected.hpp"

namespace troupe::apps {

/// The first line of the file, which must not be empty. An error repeats none of the text.
raft::expected<std::string, std::string> read_secret_file(const std::string& path);

/// The token without surrounding blanks, or an error if an HTTP header cannot carry it.
raft::expected<std::string, std::string> checked_token(std::string_view text);

raft::expected<std::string, std::string> read_token_file(const std::string& path);

/// Thread-safe. While a file is missing or invalid, as when it is being written, its last content
/// stays in use. A pipe is not read again.
class access_files {
 public:
  /// `token` is the content of `token_file`. That may be empty, and `tls` may be null.
  access_files(std::string token_file, std::string token, std::shared_ptr<actors::tls_context> tls)
      : token_file_(std::move(token_file)), token_(std::move(token)), tls_(std::move(tls)) {}

  [[nodiscard]] std::string current_token();
  void reload_authority();

 private:
  const std::string token_file_;
  std::mutex guard_;
  std::string token_;
  const std::shared_ptr<actors::tls_context> tls_;
};

}  // namespace troupe::apps
