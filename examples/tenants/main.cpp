// A server with a Raft group for each tenant.
//
//   tenants --node-id 1 --members 1=127.0.0.1:7101 --http 127.0.0.1:8101 --data-dir data
//   troupectl group create tenant:acme.example
//   troupectl group call tenant:acme.example "first note"
//   troupectl group list tenant
//   troupectl group remove tenant:acme.example
#include <troupe/server.hpp>

#include "notebook.hpp"

int main(int argc, char** argv) {
  troupe::server server(troupe::without_nacos);
  server.add_kind("tenant", make_notebook, troupe::text_form{.help = "a note"});
  return server.run(argc, argv);
}
