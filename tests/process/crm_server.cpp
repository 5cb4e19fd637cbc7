// A server for docs/how-to/release-an-app.md. CRM_VERSION=2 selects the app's second version.
#include <cstdlib>
#include <string_view>
#include <troupe/server.hpp>

#include "examples/cookbook/schema_migration.hpp"

int main(int argc, char** argv) {
  const char* const version = std::getenv("CRM_VERSION");
  const bool is_second = version != nullptr && std::string_view(version) == "2";
  return troupe::server{troupe::without_nacos}
      .add(is_second ? schema_migration::v2::app() : schema_migration::v1::app())
      .run(argc, argv);
}
