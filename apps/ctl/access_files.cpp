#include "apps/ctl/access_files.hpp"

#include <algorithm>
#include <filesystem>

#include "apps/ctl/input_file.hpp"
#include "http/wire/text_forms.hpp"

namespace troupe::apps {
namespace {

bool can_be_read_again(const std::string& path) {
  std::error_code ignored;
  return std::filesystem::is_regular_file(path, ignored);
}

}  // namespace

raft::expected<std::string, std::string> read_secret_file(const std::string& path) {
  const auto text = read_input(path == "-" ? "./-" : path);
  if (!text) return raft::unexpected(text.error().message);
  auto line = text->substr(0, text->find_first_of("\r\n"));
  if (line.empty()) return raft::unexpected(path + ": the first line is empty");
  return line;
}

raft::expected<std::string, std::string> checked_token(std::string_view text) {
  const auto token = http::trimmed(text);
  if (std::ranges::all_of(token, [](char c) { return c > ' ' && c <= '~'; })) {
    return std::string(token);
  }
  return raft::unexpected<std::string>("a token must be one word of printable ASCII characters");
}

raft::expected<std::string, std::string> read_token_file(const std::string& path) {
  auto line = read_secret_file(path);
  if (!line) return line;
  auto token = checked_token(*line);
  if (token && !token->empty()) return token;
  return raft::unexpected(path + ": " + (token ? "the first line is empty" : token.error()));
}

std::string access_files::current_token() {
  const std::lock_guard lock(guard_);
  if (!can_be_read_again(token_file_)) return token_;
  if (const auto token = read_token_file(token_file_)) token_ = *token;
  return token_;
}

void access_files::reload_authority() {
  const std::lock_guard lock(guard_);
  if (tls_ && can_be_read_again(tls_->settings().authority)) static_cast<void>(tls_->reload());
}

}  // namespace troupe::apps
