// trouped: the server with the processors that come with Troupe.
#include "codec/release.hpp"
#include "processors/string_list.hpp"
#include "troupe/server.hpp"

int main(int argc, char** argv) {
  troupe::server server;
  server.describe({"trouped", troupe::codec::release_version(),
                   "A node of a Troupe cluster: a multi-Raft actor server."});
  server.add(std::make_shared<troupe::processors::string_list>());
  return server.run(argc, argv);
}
