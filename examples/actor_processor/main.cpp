// A processor that is a typed CAF actor of one's own, and a group as a typed actor handle: commands
// go in from one actor, are applied by another, on one node or any number of them.
//
//   actor_processor
#include <spdlog/spdlog.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/ip/tcp.hpp>
#include <chrono>
#include <cstdlib>
#include <filesystem>
#include <iostream>
#include <memory>
#include <troupe/caf.hpp>
#include <troupe/node.hpp>

#include "words.hpp"

using namespace std::chrono_literals;

namespace {

/// An actor that sends lines to the group, then asks for a word. Tells `done` the count, or -1.
caf::behavior reader(caf::event_based_actor* self, const troupe::group_actor_handle& group,
                     std::shared_ptr<std::promise<int>> done) {
  const auto failed = [=](const caf::error& e) {
    std::cerr << troupe::failure_of(e).message << "\n";
    done->set_value(-1);
  };
  const auto ask = [=](const troupe::response&) {
    self->request(group, 10s, troupe::group_query{troupe::raft::bytes("the"), {}})
        .then(
            [=](const troupe::response& r) {
              done->set_value(std::stoi(std::string(r.data.view())));
            },
            failed);
  };
  const auto line = "the quick brown fox jumps over the lazy dog";
  self->request(group, 20s, troupe::group_command{troupe::raft::bytes(line), {}}).then(ask, failed);
  return {};
}

std::unique_ptr<troupe::node> start(const std::string& data) {
  using boost::asio::ip::tcp;
  boost::asio::io_context io;
  tcp::acceptor probe(io, {boost::asio::ip::make_address("127.0.0.1"), 0});
  const auto port = probe.local_endpoint().port();
  probe.close();
  troupe::node_options options;
  options.id = troupe::raft::node_id(1);
  options.members[options.id] = "127.0.0.1:" + std::to_string(port);
  options.data_directory = data;
  auto opened = troupe::node::open(options);
  if (!opened) {
    std::cerr << opened.error().setting << ": " << opened.error().message << "\n";
    std::exit(1);
  }
  return std::move(*opened);
}

int count_the(troupe::node& n) {
  // A system of its own: the program's actors do not depend on the node's.
  caf::actor_system_config config;
  caf::actor_system system{config};
  const auto group = troupe::spawn_group_actor_handle(system, n.group("words"));
  auto done = std::make_shared<std::promise<int>>();
  system.spawn(reader, group, done);
  return done->get_future().get();
}

}  // namespace

int main() {
  spdlog::set_level(spdlog::level::warn);
  char scratch[] = "/tmp/troupe-words-XXXXXX";
  const std::string data = mkdtemp(scratch);
  auto n = start(data);
  const auto added = word_count::add_to(*n, "words");
  const int count = added.code == troupe::error_code::ok ? count_the(*n) : -1;
  std::cout << "\"the\" was seen " << count << " times\n";
  n.reset();
  std::filesystem::remove_all(data);
  return count == 2 ? 0 : 1;
}
