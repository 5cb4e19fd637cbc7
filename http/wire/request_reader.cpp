#include "http/wire/request_reader.hpp"

#include <algorithm>
#include <iterator>

namespace troupe::http {

namespace {

/// Fields that a request of a browser or of a client library has, about.
constexpr std::size_t usual_headers = 8;
/// Claimed for a body whose length is not told before any of it is there.
constexpr std::size_t first_step_bytes = 4U << 10U;

/// "http://host/path" (RFC 7230 §5.3.2) is the same as "/path".
std::string_view origin_form(std::string_view target) {
  const std::string_view scheme = target.starts_with("https") ? "https://" : "http://";
  if (target.substr(0, scheme.size()) != scheme) return target;
  const auto slash = target.find('/', scheme.size());
  return slash == std::string_view::npos ? "/" : target.substr(slash);
}

/// "//nacos/v1/ns/" is the same as "/nacos/v1/ns": clients join addresses and paths in many ways.
/// Elsewhere slashes belong to keys.
std::string tidy(std::string_view path) {
  std::string out;
  std::unique_copy(path.begin(), path.end(), std::back_inserter(out),
                   [](char a, char b) { return a == '/' && b == '/'; });
  constexpr std::string_view nacos = "/nacos/";
  if (!std::string_view(out).starts_with(nacos)) return std::string(path);
  if (out.size() > nacos.size() && out.back() == '/') out.pop_back();
  return out;
}

}  // namespace

request_reader::request_reader(std::uint32_t header_bytes_max, std::uint64_t body_bytes_max,
                               std::string_view remote, const actors::memory_source& memory,
                               const context_path* context)
    : context_(context),
      memory_(memory),
      body_bytes_max_(memory.budget == nullptr
                          ? body_bytes_max
                          : std::min(body_bytes_max, memory.budget->claim_bytes_max())) {
  header_limit(header_bytes_max);
  body_limit(body_bytes_max_);
  request_.remote = remote;
}

std::string_view request_reader::kept(text found) {
  auto* to = static_cast<char*>(header_.allocate(found.size(), 1));
  std::copy(found.begin(), found.end(), to);
  return {to, found.size()};
}

void request_reader::on_request_impl(boost::beast::http::verb, text method, text target,
                                     int version, failure&) {
  version_ = static_cast<unsigned>(version);
  request_.method = kept(method);
  const auto wanted = origin_form(kept(target));
  const auto question = wanted.find('?');
  request_.path = wanted.substr(0, question);
  if (const auto mapped = context_ != nullptr ? context_->resolve(request_.path) : std::nullopt) {
    if (request_.path.ends_with(*mapped)) {
      request_.base = request_.path.substr(0, request_.path.size() - mapped->size());
    }
    request_.path = kept(*mapped);
  }
  if (request_.path.ends_with('/') || request_.path.find("//") != std::string_view::npos) {
    request_.path = kept(tidy(request_.path));
  }
  if (question != std::string_view::npos) request_.query = wanted.substr(question + 1);
  request_.headers.reserve(usual_headers);
}

void request_reader::on_field_impl(boost::beast::http::field, text name, text value, failure&) {
  // What follows a body in chunks is no header, RFC 7230 §4.1.2: a proxy has not looked at it.
  if (has_header_) return;
  request_.headers.emplace_back(kept(name), kept(value));
}

bool request_reader::claim_body() {
  return memory_.grow_to(content_length().value_or(chunked() ? first_step_bytes : 0));
}

void request_reader::on_body_init_impl(const length& announced, failure&) {
  if (announced) body_.reserve(static_cast<std::size_t>(*announced));
}

std::size_t request_reader::on_body_impl(text piece, failure&) {
  body_.append(piece.data(), piece.size());
  return piece.size();
}

std::size_t request_reader::on_chunk_body_impl(std::uint64_t, text piece, failure& f) {
  const auto needed = body_.size() + piece.size();
  if (needed > body_.capacity()) {
    const auto room =
        std::max<std::uint64_t>(needed, std::min<std::uint64_t>(2 * needed, body_bytes_max_));
    if (!memory_.grow_to(room)) {
      f = make_error_code(no_room);
      return 0;
    }
    body_.reserve(room);
  }
  body_.append(piece.data(), piece.size());
  return piece.size();
}

}  // namespace troupe::http
