// One node of the cluster. Run it with --help for the settings.
#include <troupe/server.hpp>

#include "notebook.hpp"
#include "tickets.hpp"

int main(int argc, char** argv) {
  // The built-in group nacos_config remains, because it also stores the accounts.
  troupe::server server(troupe::without_nacos);
  // A text form lets troupectl and the console call a group.
  server.add("tickets", add_tickets, troupe::text_form{.help = "a customer's name"});
  server.add_kind("tenant", make_notebook, troupe::text_form{.help = "a note"});
  return server.run(argc, argv);
}
