#include "http/cluster/server_client.hpp"

#include <boost/asio/error.hpp>

#include "actors/logging.hpp"
#include "actors/tls/channel.hpp"
#include "http/wire/client_call.hpp"

namespace troupe::http {

void post_json(boost::asio::io_context& io, actors::name_lookup& names, outgoing_request request,
               std::chrono::milliseconds patience, std::function<void(incoming_answer)> done) {
  request.headers.emplace_back("Content-Type", "application/json");
  client_call call{.address = request.address,
                   .tls = actors::for_dialing(request.tls),
                   .method = "POST",
                   .target = std::move(request.target),
                   .headers = std::move(request.headers),
                   .body = std::move(request.body),
                   .answer_bytes_max = answer_bytes_max,
                   .connect_timeout = patience,
                   .transfer_timeout = patience,
                   .deadline = std::chrono::steady_clock::now() + patience};
  make_call(
      io, names, std::move(call),
      [address = std::move(request.address), done = std::move(done)](call_outcome came) {
        incoming_answer a{incoming_answer::outcome::failed, came.status, std::move(came.body)};
        if (!came.failure) {
          a.what = incoming_answer::outcome::answered;
        } else if (came.failure == boost::asio::error::connection_refused) {
          a.what = incoming_answer::outcome::refused;
        } else if (actors::is_tls_failure(came.failure)) {
          actors::log_warning("cannot connect to {}: {}", address, came.why);
        }
        done(std::move(a));
      });
}

}  // namespace troupe::http
