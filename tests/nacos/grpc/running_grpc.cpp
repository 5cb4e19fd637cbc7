#include "tests/nacos/grpc/running_grpc.hpp"

#include <poll.h>

#include <array>
#include <boost/asio/executor_work_guard.hpp>
#include <boost/asio/write.hpp>
#include <catch2/catch.hpp>
#include <stdexcept>

#include "nacos/grpc/wire/message_framing.hpp"

namespace troupe::test {

void echoing_events::streamed(const grpc::client_link_ptr& from, grpc::message) {
  const std::lock_guard lock(mutex_);
  spoke_.push_back(from);
  changed_.notify_all();
}

void echoing_events::requested(const grpc::client_link_ptr& from, grpc::message m,
                               grpc::answer done) {
  if (m.type == "Drop") return;
  if (m.type == "Throw") throw std::runtime_error("as the test wants it");
  if (m.type == "End") from->end();
  if (m.type == "Stand") std::this_thread::sleep_for(std::chrono::milliseconds(1'500));
  m.client_ip = from->id();
  done(std::move(m));
}

void echoing_events::stream_ended(const grpc::client_link_ptr&) {
  const std::lock_guard lock(mutex_);
  ++ended_;
  changed_.notify_all();
}

grpc::client_link_ptr echoing_events::link(std::size_t messages) {
  std::unique_lock lock(mutex_);
  REQUIRE(changed_.wait_for(lock, wire_patience, [&] { return spoke_.size() >= messages; }));
  return spoke_[messages - 1];
}

bool echoing_events::has_ended(std::size_t streams) {
  std::unique_lock lock(mutex_);
  return changed_.wait_for(lock, wire_patience, [&] { return ended_ >= streams; }) &&
         ended_ == streams;
}

void echoing_events::forget_links() {
  const std::lock_guard lock(mutex_);
  spoke_.clear();
}

namespace {

grpc::server_options on_loopback(grpc::server_options options) {
  options.port = 0;
  options.node = raft::node_id{7};
  options.now_ms = [] { return 1'700'000'000'000; };
  return options;
}

}  // namespace

running_grpc::running_grpc(grpc::server_options options)
    : work_(io_.get_executor()), server(io_, on_loopback(std::move(options)), events) {
  REQUIRE(server.start());
  for (int i = 0; i < 2; ++i) threads_.emplace_back([this] { io_.run(); });
}

running_grpc::~running_grpc() {
  server.stop();
  work_.reset();
  for (auto& t : threads_) t.join();
  events->forget_links();
}

grpc_client::grpc_client(std::uint16_t port) : socket_(io_) {
  socket_.connect({boost::asio::ip::address_v4::loopback(), port});
}

bool grpc_client::until(const std::function<bool()>& holds) {
  const auto end = std::chrono::steady_clock::now() + wire_patience;
  std::array<char, 64U << 10U> buffer{};
  for (;;) {
    boost::system::error_code failure;
    boost::asio::write(socket_, boost::asio::buffer(h2.take_bytes()), failure);
    if (holds()) return true;
    REQUIRE(std::chrono::steady_clock::now() < end);
    pollfd readable{socket_.native_handle(), POLLIN, 0};
    if (poll(&readable, 1, 100) == 0) continue;
    const auto size = socket_.read_some(boost::asio::buffer(buffer), failure);
    if (failure) return false;
    h2.put_bytes({buffer.data(), size});
  }
}

grpc::message grpc_client::ask(const grpc::message& m) {
  const auto call = h2.ask(m);
  REQUIRE(until([&] { return h2.reply(call).closed.has_value(); }));
  REQUIRE(h2.reply(call).status() == "0");
  REQUIRE(h2.reply(call).messages().size() == 1);
  return h2.reply(call).messages().front();
}

h2_client::call grpc_client::open_stream() {
  const auto call = h2.open(stream_path);
  h2.send(call, grpc::encode_message({"ConnectionSetupRequest", "{}", {}, {}}));
  REQUIRE(until([&] { return !h2.reply(call).headers.empty(); }));
  return call;
}

}  // namespace troupe::test
