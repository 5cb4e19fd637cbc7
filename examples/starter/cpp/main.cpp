// One node of the cluster. Run it with --help for the settings.
#include <troupe/server.hpp>

#include "app.hpp"
#include "banner.hpp"

int main(int argc, char** argv) {
  troupe::server server(troupe::without_nacos);
  server.add(starter());
  // The text form lets troupectl and the console call the group.
  server.add("banner", add_banner, troupe::text_form{.help = "the new banner"});
  return server.run(argc, argv);
}
