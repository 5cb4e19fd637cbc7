// A server with two processors that are typed CAF actors. See docs/tutorials/first-processor.md.
#include <troupe/server.hpp>

#include "desk.hpp"
#include "tickets.hpp"

int main(int argc, char** argv) {
  troupe::server server(troupe::without_nacos);
  server.add("tickets", add_tickets, troupe::text_form{.help = "a customer's name"});
  server.add("desk", add_desk, troupe::text_form{.help = "the number to show"});
  return server.run(argc, argv);
}
