// A lock service with a Raft group for each tenant.
//
//   leases --node-id 1 --members 1=127.0.0.1:7101 --http 127.0.0.1:8101 --data-dir data
//   troupectl group create locks:acme
//   troupectl group call locks:acme acquire printer ann 10000
//   troupectl group query locks:acme changes 0 --after 0
#include <troupe/server.hpp>

#include "lock_table.hpp"

int main(int argc, char** argv) {
  troupe::server server(troupe::without_nacos);
  server.add(locks_kind(), troupe::text_form{.help = lock_table::usage});
  return server.run(argc, argv);
}
