// tags as a server without Nacos.
//
//   tags --node-id 1 --members 1=127.0.0.1:7101 --http 127.0.0.1:8101 --data-dir data
//   troupectl group call tags +red
#include <memory>
#include <troupe/server.hpp>

#include "tags.hpp"

int main(int argc, char** argv) {
  troupe::server server(troupe::without_nacos);
  server.add(std::make_shared<tags>(), troupe::text_form{.help = "+NAME or -PREFIX"});
  return server.run(argc, argv);
}
