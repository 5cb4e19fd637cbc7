// request_reader: the bytes of one HTTP request, in whatever pieces they come, to what handlers see
// of it. Beast's parser decides what is HTTP; what it finds is copied once, and not into a message
// of Beast's that would have to be looked through again. Knows nothing of sockets.
//
// Holds at most header_bytes_max and body_bytes_max: beyond them put() fails with header_limit or
// body_limit. The body counts in the budget of clients' memory: where that has no room for more of
// one that comes in chunks, put() fails with no_room.
#pragma once

#include <array>
#include <boost/beast/http/basic_parser.hpp>
#include <boost/version.hpp>
#include <cstddef>
#include <cstdint>
#include <memory_resource>
#include <string>
#include <string_view>

#include "actors/links/memory_budget.hpp"
#include "http/wire/context_path.hpp"
#include "http/wire/exchange.hpp"

namespace troupe::http {

class request_reader final : public boost::beast::http::basic_parser<true> {
 public:
  static constexpr auto no_room = boost::system::errc::not_enough_memory;

  /// `remote` must outlive the reader, and so must `memory`; without one the body is not counted.
  /// `context`, if given, maps the path and must outlive the reader too.
  request_reader(std::uint32_t header_bytes_max, std::uint64_t body_bytes_max,
                 std::string_view remote, const actors::memory_source& memory = {},
                 const context_path* context = nullptr);

  /// To be asked once the header is there: whether there is room for the body as it was announced.
  [[nodiscard]] bool claim_body();
  /// What it was given, or less: one body must fit into the budget.
  [[nodiscard]] std::uint64_t body_bytes_max() const { return body_bytes_max_; }

  /// Whole once the parser is done; without its body once the header is.
  [[nodiscard]] const http::request& request() const { return request_; }
  [[nodiscard]] unsigned version() const { return version_; }  ///< 10 or 11

 private:
  using text = boost::beast::string_view;
  using failure = boost::beast::error_code;
  using length = boost::optional<std::uint64_t>;

  void on_request_impl(boost::beast::http::verb, text method, text target, int version,
                       failure&) override;
  void on_response_impl(int, text, int, failure&) override {}
  void on_field_impl(boost::beast::http::field, text name, text value, failure&) override;
#if BOOST_VERSION >= 109000
  void on_trailer_field_impl(boost::beast::http::field, text, text, failure&) override {}
#endif
  void on_header_impl(failure&) override { has_header_ = true; }
  void on_body_init_impl(const length& announced, failure&) override;
  std::size_t on_body_impl(text piece, failure&) override;
  void on_chunk_header_impl(std::uint64_t, text, failure&) override {}
  std::size_t on_chunk_body_impl(std::uint64_t, text piece, failure& f) override;
  void on_finish_impl(failure&) override { request_.body = body_; }

  std::string_view kept(text found);

  http::request request_;
  unsigned version_ = 11;
  bool has_header_ = false;
  const context_path* const context_;
  actors::memory_claim memory_;
  const std::uint64_t body_bytes_max_;
  std::string body_;
  /// Most headers fit; what does not is allocated in larger and larger pieces.
  std::array<std::byte, 512> first_;
  std::pmr::monotonic_buffer_resource header_{first_.data(), first_.size()};
};

}  // namespace troupe::http
