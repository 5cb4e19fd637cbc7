// A replicated SQLite database for each tenant.
//
//   sql --node-id 1 --members 1=127.0.0.1:7101 --http 127.0.0.1:8101 --data-dir data
//   troupectl group create db:acme
//   troupectl group call db:acme "create table notes(text); insert into notes values('hello')"
//   troupectl group query db:acme "select * from notes"
#include <troupe/server.hpp>

#include "database.hpp"

int main(int argc, char** argv) {
  troupe::server server(troupe::without_nacos);
  server.add_kind("db", make_database,
                  troupe::text_form{.help = "SQL; begin with /* shrink */ to delete when full"});
  return server.run(argc, argv);
}
