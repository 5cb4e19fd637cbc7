// client_call: one HTTP request on its own connection, with or without TLS. Independent of the
// request's content and of retries.
#pragma once

#include <boost/system/error_code.hpp>
#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "actors/links/name_lookup.hpp"
#include "actors/tls/settings.hpp"

namespace troupe::http {

struct client_call {
  std::string address;  ///< host:port
  actors::tls_ptr tls;  ///< null: plain
  std::string method;
  std::string target;
  std::vector<std::pair<std::string, std::string>> headers;
  std::string body;
  std::uint64_t answer_bytes_max = 0;
  std::chrono::milliseconds connect_timeout{0};   ///< for DNS; again for connect and TLS
  std::chrono::milliseconds transfer_timeout{0};  ///< for the request; again for the response
  std::chrono::steady_clock::time_point deadline = std::chrono::steady_clock::time_point::max();
  /// If set, it gets the body of a response with status 200 piece by piece, without a limit, and
  /// `transfer_timeout` counts from the last piece. False ends the call with operation_aborted.
  std::function<bool(std::string_view)> on_body{};
};

struct call_outcome {
  boost::system::error_code failure;  ///< none: there is a response
  std::string why;                    ///< the failure as text
  bool was_sent = false;              ///< the server may have seen the request
  unsigned status = 0;
  std::vector<std::pair<std::string, std::string>> headers;
  std::string body;
};

/// `done` is called once: on a thread of `io`, or immediately if the address is malformed.
void make_call(boost::asio::io_context& io, actors::name_lookup& names, client_call call,
               std::function<void(call_outcome)> done);

}  // namespace troupe::http
